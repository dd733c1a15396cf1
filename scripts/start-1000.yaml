# How soon a thousand nodes that start together agree.
version: 1
name: start-1000
description: All start through one seed.
cluster: {nodes: 1000, warmup: 1s, join: {within: 10s, seeds: 1}}
network: {latency: 1ms, jitter: 500us}
seeds: 1-3
duration: 1s
