# Compares the detection of process crashes on the virtual and the netns engine: see docs/reference/measurements.md. The time
# depends on when the next probe is due, so a median needs many more crashes than three-failures.yaml has.
version: 1
name: kills-40
cluster: {nodes: 40, join: {seeds: 3}}
seeds: 1-10
timeline:
  - {at: 2s, every: 3700ms, times: 16, kill: {nodes: one}}
duration: 63s
