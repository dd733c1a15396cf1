version: 1
name: one-way-deaf
description: "n1 hears nothing but is still heard."
cluster: {nodes: 8, settings: {probe.interval: 400ms, probe.timeout: 200ms, gossip.interval: 100ms, suspicion.mult: 4}}
timeline:
  - {at: 2s, for: 27s, link: {from: all, to: n1, cut: true}}
duration: 29s
expect:
  - {justified: {min: 7}}
  - {false_alarms: {max: 8}}
