# A partition that outlasts any test, to be interrupted. It has the name of halves.yaml, whose report must stay.
version: 1
name: compose-halves
cluster: {nodes: 5, warmup: 1s}
network: {latency: 1ms, jitter: 500us}
timeline:
  - {at: 1s, for: 15m, partition: {shape: halves}}
duration: 16m
