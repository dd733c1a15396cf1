version: 1
name: twelve-of-fifty-machines-go-off
description: A rack of 12 machines goes off at once, and nothing there refuses packets.
cluster: {nodes: 50}
network: {latency: 2ms, jitter: 1ms, loss: 1%}
seeds: 1-2
timeline:
  - {at: 20s, kill: {nodes: n11..n22, machine: true}}
duration: 50s
expect:
  - {false_alarms: {max: 0}}
  - {detected: {by: all-live, p50: 8s}}  # a mass failure takes about 7 s
