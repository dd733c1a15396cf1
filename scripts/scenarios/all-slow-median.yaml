# all-slow with enough runs for its median and tail. The median of eight varies by 2 s, which is more than its margin.
version: 1
name: all-slow-median
cluster: {nodes: 12, warmup: 35s, join: {converged: true}}
network: {latency: 2ms, jitter: 1ms, loss: 0.5%}
seeds: 6001-6104
duration: 70s
timeline:
  - {at: 0s, for: 70s, stall: {nodes: n1..n12, late: 300ms..3s}}
  - {at: 21s, kill: {nodes: n12, machine: true}}
expect:
  - {false_positives: {max: 0}}
  - {detected: {p50: 25s}} # memberlist takes 16 s
  # The observers of one crash decide together, so this is the second slowest run. The slowest has no bound: slow nodes
  # probe rarely, and it is chance how long the first accusation takes.
  - {detected: {p99: 45s}}
