# A partition that lasts long enough for both sides to declare each other failed.
version: 1
name: compose-halves
cluster: {nodes: 8, warmup: 1s}
network: {latency: 1ms, jitter: 500us}
timeline:
  - {at: 1s, for: 25s, partition: {shape: halves}}
duration: 30s
expect:
  - {false_alarms: {max: 0}}
  - {justified: {min: 6}}
