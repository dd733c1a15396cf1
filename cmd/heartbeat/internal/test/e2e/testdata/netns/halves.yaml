version: 1
name: halves
description: "Eight nodes are cut into two halves and stay so: in the end each side holds the other failed."
cluster: {nodes: 8, settings: {probe.interval: 400ms, probe.timeout: 200ms, gossip.interval: 100ms, suspicion.mult: 4}}
timeline:
  - {at: 2s, for: 35s, partition: {shape: halves}}
duration: 37s
expect:
  - {false_alarms: {max: 0}}
  - {justified: {min: 32, max: 32}}
