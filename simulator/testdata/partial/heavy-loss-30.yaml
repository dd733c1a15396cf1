# 20% loss on every link. Repeated pings spare most probes their relays, connection and accusation.
version: 1
name: heavy-loss-30
cluster: {nodes: 30, warmup: 10s, join: {converged: true}}
network: {latency: 2ms, jitter: 1ms}
timeline:
  - {at: 0s, for: 120s, link: {from: all, to: all, loss: 20%}}
duration: 120s
seeds: 9001-9003
expect:
  - {load: {packets_per_node_second: {max: 11}}}
  - {false_positives: {max: 0}}
