# Without gossip, the witnesses must be summoned by TCP, and a paused process must learn of its accusation.
version: 1
name: no-udp-anywhere
cluster: {nodes: 30, warmup: 35s, join: {converged: true}}
network: {latency: 2ms, jitter: 1ms, loss: 0.5%}
timeline:
  - {at: 0s, for: 45s, link: {from: all, to: all, cut: true, only: udp}}
  - {at: 10s, for: 4s, pause: {nodes: n1}}
  - {at: 25s, kill: {nodes: n30, machine: true}}
duration: 45s
seeds: 1-2
expect:
  - {false_positives: 0}
  - {needless_withdrawals: {max: 0}}
  - {detected: {by: all-live, max: 15s}}
