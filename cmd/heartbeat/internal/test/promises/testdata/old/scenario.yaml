# Every word of the format, version 1.
version: 1
name: every-word
description: Every word of the format.
cluster:
  nodes: 12
  profile: wan
  detector: verdicts
  encryption: true
  settings:
    probe.interval: 4s
    gossip.nodes: 4
  join: {within: 10s, seeds: 2, timeout: 3m}
  warmup: 7s
network: {latency: 2ms, jitter: 1ms, loss: 0.5%, duplicate: 0.01, reorder: 25%, rate: 100mbit}
seeds: [1-50, 99]
duration: 30m
timeline:
  - {at: 30s, for: 1m, partition: {shape: bridge, groups: [[n1, n2], n4..n12], via: [n3], only: udp}}
  - at: 2m
    for: 10s
    every: 20s
    times: 3
    flap: {down: 1s, up: 500ms}
    partition:
      shape: isolate
      nodes: {count: 2}
  - {at: 4m, for: 1m, link: {from: [n1], to: all, both: true, only: udp, loss: 30%, delay: 40ms, jitter: 5ms, duplicate: 2%, reorder: 3%, rate: 64kbit}}
  - {at: 5m, for: 1m, link: {from: one, to: minority, only: tcp, cut: true}}
  - {at: 6m, for: 1m, pause: {nodes: minority-third}}
  - {at: 7m, for: 1m, stall: {nodes: 10%, late: 500ms..2.5s}}
  - {at: 8m, kill: {nodes: [n2, n5..n7], stagger: 1s}}
  - {at: 9m, start: {node: n2}}
  - {at: 10m, leave: {nodes: majority}}
  - {at: 11m, restart: {nodes: one, down: 2s, stagger: 1s, graceful: true}}
  - {at: 12m, start: {nodes: all}}
  - {at: 14m, for: 30s, partition: {shape: halves}}
  - {at: 15m, for: 30s, partition: {shape: majority}}
  - {at: 16m, for: 30s, partition: {shape: minority}}
  - {at: 17m, for: 30s, partition: {shape: minority-third}}
  - {at: 18m, for: 30s, partition: {shape: majorities-ring}}
  - {at: 19m, for: 30s, partition: {shape: groups, groups: [[n1, n2], n3..n5]}}
expect:
  - {false_alarms: {max: 3, about: healthy, observers: any}}
  - {false_alarms: {max: 30, about: any, observers: frozen}}
  - {justified: {min: 1, max: 900}}
  - {detected: {node: n2, by: first, p50: 1s, p99: 2s, max: 3s}}
  - {detected: {nodes: [n5, n6], by: majority, max: 1m}}
  - {detected: {by: all-live, max: 1m}}
  - {joined: {within: 30s}}
  - {converged: {within: 40s}}
  - {state_at_end: {nodes: n5..n7, is: failed}}
  - {state_at_end: {nodes: n1, is: alive}}
  - {state_at_end: {nodes: n3, is: suspect}}
  - {state_at_end: {nodes: n4, is: left}}
  - {view_changes: {max_per_node: 100}}
  - {suspicions: {max: 50}}
  - {refutations: {max: 60}}
  - {load: {only: udp, packets_per_node_second: {max: 2.5}, bytes_per_node_second: {max: 300}}}
  - {growth: {goroutines: 5, descriptors: 0, memory: 12.5%}}
  - {no_verdicts: true}
