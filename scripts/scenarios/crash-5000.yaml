# The largest measured cluster. It needs up to 18 GB of memory: see docs/reference/measurements.md.
version: 1
name: crash-5000
cluster: {nodes: 5000, warmup: 2s, join: {converged: true}}
network: {latency: 1ms, jitter: 500us}
timeline:
  - {at: 1s, kill: {node: n4}}
duration: 10s
expect:
  - {false_alarms: {max: 0}}
  - {detected: {by: all-live, max: 8s}}
