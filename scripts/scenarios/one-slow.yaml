# A slow node still responds, so it must keep its traffic.
version: 1
name: one-slow
cluster: {nodes: 10, warmup: 35s, join: {converged: true}}
network: {latency: 2ms, jitter: 1ms, loss: 0.5%}
seeds: 6001-6002
duration: 120s
timeline:
  - {at: 0s, for: 120s, stall: {nodes: n1, late: 500ms..2500ms}}
expect:
  - {false_positives: {max: 0}}
  - {needless_withdrawals: {max: 5}}
