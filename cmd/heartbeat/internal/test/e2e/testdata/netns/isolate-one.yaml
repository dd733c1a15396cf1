version: 1
name: isolate-one
description: "n3 is cut off from everybody: the others hold it failed, and it holds all of them failed."
cluster: {nodes: 8, settings: {probe.interval: 400ms, probe.timeout: 200ms, gossip.interval: 100ms, suspicion.mult: 4}}
timeline:
  - {at: 2s, for: 40s, partition: {shape: isolate, node: n3}}
duration: 42s
expect:
  - {false_alarms: {max: 0}}
  - {justified: {min: 13, max: 14}}
