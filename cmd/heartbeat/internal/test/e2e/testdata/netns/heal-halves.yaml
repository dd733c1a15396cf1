version: 1
name: heal-halves
description: "Eight nodes are cut into two halves until each side holds the other failed; then they find each other again."
cluster: {nodes: 8, settings: {probe.interval: 400ms, probe.timeout: 200ms, gossip.interval: 100ms, gossip.to_the_dead: 5s, suspicion.mult: 4}}
timeline:
  - {at: 2s, for: 22s, partition: {shape: halves}}
duration: 46s
expect:
  - {justified: {min: 16}}
  - {false_alarms: {max: 0}}
  - {converged: {within: 20s}}
