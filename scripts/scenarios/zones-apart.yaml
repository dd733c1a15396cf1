# Two zones cannot reach each other, but the third reaches both. Link tests must stay cheap.
version: 1
name: zones-apart
cluster: {nodes: 100, warmup: 35s, join: {converged: true}}
network: {latency: 2ms, jitter: 1ms, loss: 0.5%}
seeds: 6001
duration: 60s
timeline:
  - {at: 0s, for: 60s, link: {from: n1..n33, to: n34..n66, cut: true, both: true}}
  - {at: 40s, kill: {nodes: n100, machine: true}}
expect:
  - {false_positives: {max: 0}}
  - {load: {packets_per_node_second: {max: 15}}}
