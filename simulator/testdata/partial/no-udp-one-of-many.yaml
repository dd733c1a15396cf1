# Only n1's predecessor in the ring is sure to know that n1 needs the quorum by TCP.
version: 1
name: no-udp-one-of-many
cluster: {nodes: 30, warmup: 35s, join: {converged: true}}
network: {latency: 2ms, jitter: 1ms, loss: 0.5%}
timeline:
  - {at: 0s, for: 45s, link: {from: n2..n30, to: n1, cut: true, only: udp}}
  - {at: 15s, kill: {nodes: n30, machine: true}}
duration: 45s
seeds: 1-2
expect:
  - {false_positives: 0}
  - {needless_withdrawals: {max: 0}}
  - {detected: {by: all-live, max: 10s}}
