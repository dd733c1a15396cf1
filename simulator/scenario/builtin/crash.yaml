# The simplest fault: one node crashes. Measures how long all surviving nodes take to detect it.
version: 1
name: crash
description: One node of ten is killed.
cluster: {nodes: 10}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
timeline:
  - {at: 10s, kill: {node: n4}}
expect:
  - {false_alarms: {max: 0}}
  - {detected: {node: n4, by: all-live, max: 40s}}
  - {state_at_end: {node: n4, is: failed}}
