# Jepsen's majorities ring: every node reaches a majority, but no two reach the same one. Every node is reachable
# through an intermediary, so no node should be declared failed.
version: 1
name: majorities-ring
description: Seven nodes in a ring each reach two neighbors on either side for two minutes.
cluster: {nodes: 7}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
timeline:
  - {at: 10s, for: 2m, partition: {shape: majorities-ring}}
expect:
  - {false_alarms: {max: 0}}
  - {state_at_end: {nodes: all, is: alive}}
