version: 1
name: zones
cluster: {nodes: 4, warmup: 10s}
zones:
  a: {nodes: n1..n3, latency: 20ms, jitter: 2ms, loss: 1%}
  b: {node: n4}
brief_outage: 15s
seeds: 1
duration: 60s
timeline:
  - {at: 1s, for: 12s, partition: {shape: isolate, node: n4}}
  - {at: 40s, kill: {nodes: b, machine: true}}
expect:
  - {false_positives: {max: 0}}
  - {brief_outages: {max: 20}}
