# hard-of-hearing in a larger cluster: the host must be removed, and link tests must not flood it.
# That takes 45 to 90 s in most runs, and over 100 s in about one of twenty.
version: 1
name: bad-cable
cluster: {nodes: 100, warmup: 35s, join: {converged: true}}
network: {latency: 2ms, jitter: 1ms, loss: 0.5%}
seeds: 6001
duration: 180s
timeline:
  - {at: 0s, for: 180s, link: {from: all, to: n2, loss: 80%}}
expect:
  - {false_positives: {max: 0}}
  - {state_at_end: {nodes: n2, is: failed}}
  - {load: {packets_per_node_second: {max: 10}}}
