name: shop
address: 192.0.2.7
port: 8443
weight: 30
tags: {version: "2.4", zone: a}
pass: 4
fail: 5
none: empty
checks:
  - http: http://127.0.0.1:8443/healthz
    every: 3s
    timeout: 700ms
  - tcp: 127.0.0.1:8443
  - run: [/bin/sh, -c, "exit 0"]
    strict: true
    every: 1m
