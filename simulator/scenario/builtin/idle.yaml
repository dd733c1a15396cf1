# What a cluster costs when nothing happens, and that nothing happens by itself: no suspicion, no verdict, a
# load on each node that does not depend on their number (override nodes to see it).
version: 1
name: idle
description: Ten nodes, no fault, two minutes.
cluster: {nodes: 10, join: {converged: true}}
network: {latency: 1ms, jitter: 500us}
seeds: 1-3
duration: 2m
expect:
  - {no_verdicts: true}
  - {suspicions: {max: 0}}
  - {view_changes: {max_per_node: 0}}
  - {load: {only: udp, packets_per_node_second: {max: 2.5}, bytes_per_node_second: {max: 250}}}
