# Every node reads late, so control probes answer after more than 3 s. A dead host must still be detected.
version: 1
name: all-slow
cluster: {nodes: 12, warmup: 35s, join: {converged: true}}
network: {latency: 2ms, jitter: 1ms, loss: 0.5%}
seeds: 6001-6008
duration: 70s
timeline:
  - {at: 0s, for: 70s, stall: {nodes: n1..n12, late: 300ms..3s}}
  - {at: 21s, kill: {nodes: n12, machine: true}}
expect:
  - {false_positives: {max: 0}}
  # About one run in a hundred takes 40 to 43 s. all-slow-median has enough runs to bound the tail more tightly.
  - {detected: {max: 45s}} # memberlist takes 22 s, with 23 false positives per run
