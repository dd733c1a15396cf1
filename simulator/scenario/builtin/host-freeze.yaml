# A frozen host, such as a virtual machine during a snapshot or live migration, is as silent as a host without power.
# It is marked unreachable, but not declared failed unless the freeze outlasts verdict.silence. Without machine: true,
# only the process is paused, and its kernel keeps showing that the host is up.
version: 1
name: host-freeze
description: One of ten hosts is frozen for 4 s.
cluster: {nodes: 10, warmup: 35s}
network: {latency: 1ms, jitter: 500us}
seeds: 1-10
timeline:
  - {at: 5s, for: 4s, pause: {nodes: one, machine: true}}
expect:
  - {false_positives: {max: 0}}
