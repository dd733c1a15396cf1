# The pause outlasts verdict.silence but not verdict.stall, so evidence of each stall must reach every node.
version: 1
name: zone-pauses
description: A quarter of the processes pause for 7 s, and another quarter of the hosts die meanwhile.
cluster: {nodes: 60, warmup: 35s, join: {converged: true}}
network: {latency: 2ms, jitter: 1ms, loss: 0.5%}
seeds: 1-2
duration: 40s
timeline:
  - {at: 1s, for: 7s, pause: {nodes: n1..n14}}
  - {at: 1s, kill: {nodes: n47..n60, machine: true}}
expect:
  - {false_positives: {max: 0}}
  - {detected: {max: 20s}}
