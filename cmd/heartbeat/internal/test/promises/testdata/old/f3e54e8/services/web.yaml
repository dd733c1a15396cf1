name: web
port: 8080
weight: 7
tags: {version: v2}
pass: 1
checks:
  - run: [/bin/sh, -c, "exit 0"]
