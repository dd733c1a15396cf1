version: 1
name: pause-sessions
description: A host answers nobody for 5 s and keeps its sessions. Another one fails for good and loses them.
cluster: {nodes: 5, sessions: {each: 50, ttl: 5m}}
seeds: 1
timeline:
  - {at: 3s, for: 5s, pause: {nodes: n5}}
  - {at: 3s, for: 5s, partition: {groups: [[n5]]}}
  - {at: 12s, kill: {node: n4, machine: true}}
duration: 40s
expect:
  - {released: {within: 28s, wrong: 0}}
