version: 1
name: two-of-three-machines-go-off
description: The last node hears nobody and no machine refuses it. It holds both failed after memberlist's longest suspicion.
cluster: {nodes: 3, warmup: 60s}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
duration: 2m
timeline:
  - {at: 10s, kill: {nodes: n2..n3, machine: true}}
expect:
  - {detected: {by: all-live, max: 45s}}
