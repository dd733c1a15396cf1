# n1 reaches only n2 and n3, so most nodes learn of its refutations by gossip alone, which can miss one of them.
version: 1
name: two-relays
cluster: {nodes: 30, warmup: 35s, join: {converged: true}}
network: {latency: 2ms, jitter: 1ms, loss: 0.5%}
timeline:
  - {at: 0s, for: 20s, link: {from: n1, to: n4..n30, cut: true, both: true}}
duration: 20s
seeds: 11-40
expect:
  - {false_positives: {max: 0}}
