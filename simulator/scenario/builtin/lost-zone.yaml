# A third of the cluster disappears at once, and with it many of the witnesses. The other zones must declare all of
# it failed, and none of their own nodes.
version: 1
name: lost-zone
description: One of three zones, 20 ms apart, loses power for a minute.
cluster: {nodes: 9, warmup: 35s}
zones:
  a: {nodes: rest, latency: 20ms}
  b: {nodes: rest, latency: 20ms}
  c: {nodes: rest, latency: 20ms}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
duration: 100s
timeline:
  - {at: 5s, kill: {nodes: c, machine: true}}
  - {at: 65s, start: {nodes: c}}
expect:
  - {false_positives: {max: 0}}
  - {detected: {max: 20s}}
  - {converged: {within: 10s}}
