# How soon a hundred nodes agree after a split.
version: 1
name: halves-100
cluster: {nodes: 100}
network: {latency: 2ms, jitter: 1ms, loss: 1%}
seeds: 1-30
timeline:
  - {at: 30s, for: 3m, partition: {shape: halves}}
duration: 4m
expect:
  - {converged: {within: 10s}}
