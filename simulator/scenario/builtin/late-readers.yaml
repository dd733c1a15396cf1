# Some nodes are starved of CPU and read every packet late, although their timers fire on time. To these slow nodes,
# the others appear slow. Meanwhile, a process is killed and a host dies.
version: 1
name: late-readers
description: Two of twenty nodes read 0.5 to 2.5 s late, with 1% loss and two crashes.
cluster: {nodes: 20}
network: {latency: 2ms, jitter: 1ms, loss: 1%}
seeds: 1-5
timeline:
  - {at: 10s, for: 2m, stall: {nodes: [n5, n6], late: 500ms..2.5s}}
  - {at: 1m, kill: {node: n9}}
  - {at: 80s, kill: {node: n8, machine: true}}
expect:
  # There were none in 60 runs; memberlist alone has some in one run of five.
  - {false_alarms: {max: 1}}
  # In about one run of 100, a slow node detects the crash only after it recovers, 70 s later.
  - {detected: {node: n9, by: all-live, max: 80s}}
  - {detected: {node: n8, by: majority, max: 20s}}
