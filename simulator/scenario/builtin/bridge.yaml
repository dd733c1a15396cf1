# A partial partition: two sides cannot reach each other, but one bridge node reaches both. Indirect probes and gossip
# go through the bridge, so no node should be declared failed.
version: 1
name: bridge
description: n1 and n2 cannot reach n4 and n5 for two minutes; n3 reaches all.
cluster: {nodes: 5}
zones:
  left: {nodes: rest}
  middle: {nodes: 1}
  right: {nodes: rest}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
timeline:
  - {at: 10s, for: 2m, partition: {shape: bridge, groups: [left, right], via: middle}}
expect:
  - {false_alarms: {max: 0}}
  - {state_at_end: {nodes: all, is: alive}}
