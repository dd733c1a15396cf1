# Half of the nodes read late, so their probes take a whole round. They must still fail the hosts that lose power.
version: 1
name: zone-among-slow
cluster: {nodes: 24, warmup: 35s, join: {converged: true}}
network: {latency: 2ms, jitter: 1ms, loss: 0.5%}
seeds: 1-3
duration: 75s
timeline:
  - {at: 0s, for: 75s, stall: {nodes: n5..n16, late: 500ms..1500ms}}
  - {at: 30s, kill: {nodes: n19..n24, machine: true}}
expect:
  - {false_positives: {max: 0}}
  - {detected: {p50: 35s, max: 60s}}
