# Every instance stays healthy, so any that a node omits was withdrawn needlessly. 0.3.0 runs this file too.
version: 1
name: lossy-services
cluster: {nodes: 30, warmup: 35s, services: {web: all}}
network: {latency: 2ms, jitter: 1ms}
seeds: 1-20
timeline:
  - {at: 0s, for: 2m, link: {from: all, to: all, loss: 20%}}
duration: 2m
