# A partition separates a minority from the majority. Each side declares the other failed, but no node may declare a
# node on its own side failed.
version: 1
name: minority-isolated
description: Three of seven nodes are partitioned from the other four for two minutes.
cluster: {nodes: 7}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
timeline:
  - {at: 10s, for: 2m, partition: {shape: minority}}
expect:
  - {false_alarms: {max: 0}}
  - {justified: {min: 1}}
  - {converged: {within: 10s}}
