# Detection time in a cluster of a hundred nodes: see docs/measurements.md.
version: 1
name: crashes-100
cluster: {nodes: 100, join: {converged: true}}
network: {latency: 2ms, jitter: 1ms, loss: 1%}
seeds: 1-15
timeline:
  - {at: 2s, every: 15300ms, times: 4, kill: {nodes: one, machine: false}}
duration: 66s
