# Never slower than memberlist.
version: 1
name: heavy-loss
description: A quarter of all packets is lost for a minute, and meanwhile two of 24 nodes crash, one with its machine.
cluster: {nodes: 24}
network: {latency: 2ms, jitter: 1ms}
seeds: 1-30
timeline:
  - {at: 20s, for: 60s, link: {from: all, to: all, loss: 25%}}
  - {at: 30s, kill: {node: n4}}
  - {at: 50s, kill: {node: n14, machine: true}}
duration: 140s
expect:
  - {converged: {within: 30s}}
