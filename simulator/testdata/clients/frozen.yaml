# Who was frozen puts others on probation afterwards, for it took them for dead: they stay failed for it while they run, and their clients are there.
version: 1
name: frozen
description: Two of five nodes are frozen three times, and then a machine goes off.
cluster: {nodes: 5, sessions: {each: 10}}
network: {latency: 1ms}
seeds: 1-4
timeline:
  - {at: 10s, every: 40s, times: 3, for: 25s, pause: {nodes: [n1, n2]}}
  - {at: 4m, kill: {node: n3, machine: true}}
duration: 5m
expect:
  - {released: {within: 30s, wrong: 0}}
