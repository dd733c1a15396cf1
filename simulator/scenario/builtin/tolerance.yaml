# What does my cluster tolerate? Pass --config agent.yaml and --set nodes=N. The first four faults pass, and must cause
# no verdict. The last three must be detected.
version: 1
name: tolerance
description: Seven common faults, one after another, in three zones.
cluster: {nodes: 12, warmup: 35s, join: {converged: true}}
zones:
  a: {nodes: rest}
  b: {nodes: rest}
  c: {nodes: rest}
network: {latency: 1ms, jitter: 500us}
seeds: 1-3
timeline:
  - {at: 5s, for: 4s, pause: {node: n2, machine: true}}
  - {at: 25s, for: 5s, pause: {node: n3}}
  - {at: 50s, for: 30s, link: {from: all, to: all, loss: 10%}}
  - {at: 100s, for: 30s, partition: {groups: [a, c], via: b}}
  - {at: 180s, restart: {node: n2, down: 30s}}
  - {at: 230s, kill: {node: n1, machine: true}}
  - {at: 290s, start: {node: n1}}
  - {at: 330s, kill: {nodes: c, machine: true}}
expect:
  - {false_positives: 0}
  - {detected: {max: 1m}}
