# Every link loses 3% of packets. Suspicions are raised and refuted, but there must be no false positives, and a killed
# process and a dead host must still be detected.
version: 1
name: lossy-lan
description: Twenty nodes have 3% loss on every link, and two crash.
cluster: {nodes: 20}
network: {latency: 2ms, jitter: 1ms, loss: 3%}
seeds: 1-5
timeline:
  - {at: 1m, kill: {node: n7}}
  - {at: 70s, kill: {node: n2, machine: true}}
expect:
  - {false_alarms: {max: 0}}
  - {detected: {node: n7, by: all-live, max: 20s}}
  - {detected: {node: n2, by: all-live, max: 25s}}
