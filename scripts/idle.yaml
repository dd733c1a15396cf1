# What an idle node sends.
version: 1
name: idle-load
description: An idle cluster, to see what it costs.
cluster: {nodes: 100, warmup: 90s, join: {within: 10s}}
network: {latency: 1ms, jitter: 500us}
seeds: 1-2
duration: 5m
