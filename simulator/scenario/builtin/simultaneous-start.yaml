# All nodes start at once and join through one seed. Measures how long the cluster takes to form. Override nodes to
# see how that scales.
version: 1
name: simultaneous-start
description: Thirty-two nodes start within a second.
cluster: {nodes: 32, join: {within: 1s, seeds: 1}}
network: {latency: 1ms, jitter: 500us}
seeds: 1-3
duration: 30s
expect:
  - {joined: {within: 1m}}
  - {no_verdicts: true}
