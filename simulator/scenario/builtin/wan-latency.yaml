# Nodes on several continents, with high and variable latency and some packet loss. The WAN profile's long timeouts
# tolerate this, at the cost of slower detection.
version: 1
name: wan-latency
description: Eight nodes are 80 ms apart, and a process and a host die.
cluster: {nodes: 8, profile: wan}
network: {latency: 80ms, jitter: 20ms, loss: 0.5%}
seeds: 1-5
duration: 6m
timeline:
  - {at: 30s, kill: {node: n3}}
  - {at: 1m, kill: {node: n2, machine: true}}
expect:
  - {false_alarms: {max: 0}}
  - {detected: {node: n3, by: all-live, max: 1m}}
  - {detected: {node: n2, by: all-live, max: 1m}}
