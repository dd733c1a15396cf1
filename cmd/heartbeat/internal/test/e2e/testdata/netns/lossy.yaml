version: 1
name: lossy
description: "Every link loses a fifth of all packets, and n5 is killed."
cluster: {nodes: 8, settings: {probe.interval: 400ms, probe.timeout: 200ms, gossip.interval: 100ms, sync.interval: 5s, suspicion.mult: 8}}
network: {loss: 20%}
timeline:
  - {at: 4s, kill: {node: n5}}
duration: 30s
expect:
  - {false_alarms: {max: 10}}
  - {detected: {node: n5, by: first, max: 25s}}
