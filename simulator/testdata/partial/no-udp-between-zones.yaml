# An isolation check that used only UDP would find each zone in a minority.
version: 1
name: no-udp-between-zones
cluster: {nodes: 30, warmup: 35s, join: {converged: true}}
network: {latency: 2ms, jitter: 1ms, loss: 0.5%}
timeline:
  - {at: 0s, for: 45s, link: {from: n1..n10, to: n11..n30, both: true, cut: true, only: udp}}
  - {at: 0s, for: 45s, link: {from: n11..n20, to: n21..n30, both: true, cut: true, only: udp}}
  - {at: 15s, kill: {nodes: n30, machine: true}}
duration: 45s
seeds: 1-2
expect:
  - {false_positives: 0}
  - {needless_withdrawals: {max: 0}}
  - {detected: {by: all-live, max: 15s}}
