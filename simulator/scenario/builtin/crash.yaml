# The two simplest faults. The kernel reveals a killed process at once, whatever the probe settings. A dead host is
# silent, so only probes find it.
version: 1
name: crash
description: Of ten nodes, one process is killed, and then one host dies.
cluster: {nodes: 10}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
duration: 70s
timeline:
  - {at: 10s, kill: {node: n4}}
  - {at: 20s, kill: {node: n2, machine: true}}
expect:
  - {false_alarms: {max: 0}}
  - {detected: {node: n4, by: all-live, max: 10s}}
  - {detected: {node: n2, by: all-live, max: 20s}}
  - {state_at_end: {nodes: [n2, n4], is: failed}}
