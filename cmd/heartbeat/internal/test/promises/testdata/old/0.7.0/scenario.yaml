version: 1
name: mixed
cluster: {nodes: 8, upstream: [n3], warmup: 10s}
zones:
  a: {nodes: 2}
  b: {nodes: rest}
seeds: 1
duration: 70s
timeline:
  - {at: 6s, for: 30s, flap: {down: 9s, up: 6s}, partition: {groups: [a]}}
  - {at: 45s, kill: n8}
expect:
  - {detected: {max: 20s}}
