# Measures the cost of an idle cluster. There must be no suspicions or verdicts, and the load per node should not
# depend on the cluster size (override nodes to check).
version: 1
name: idle
description: Ten nodes run without faults for two minutes.
cluster: {nodes: 10, join: {converged: true}}
network: {latency: 1ms, jitter: 500us}
seeds: 1-3
duration: 2m
expect:
  - {no_verdicts: true}
  - {suspicions: {max: 0}}
  - {view_changes: {max_per_node: 0}}
  - {load: {only: udp, packets_per_node_second: {max: 3}, bytes_per_node_second: {max: 250}}}
