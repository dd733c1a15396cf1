# n1 receives no UDP, and a quorum needs both survivors.
version: 1
name: no-udp-one-of-three
cluster: {nodes: 3, warmup: 35s, join: {converged: true}}
network: {latency: 2ms, jitter: 1ms, loss: 0.5%}
timeline:
  - {at: 0s, for: 45s, link: {from: n2..n3, to: n1, cut: true, only: udp}}
  - {at: 15s, kill: {nodes: n3, machine: true}}
duration: 45s
seeds: 1-5
expect:
  - {false_positives: 0}
  - {needless_withdrawals: {max: 0}}
  - {detected: {by: all-live, max: 8s}}
