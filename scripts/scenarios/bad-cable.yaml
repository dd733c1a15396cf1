# hard-of-hearing in a larger cluster: the host must be removed, and link tests must not flood it.
version: 1
name: bad-cable
cluster: {nodes: 100, warmup: 35s, join: {converged: true}}
network: {latency: 2ms, jitter: 1ms, loss: 0.5%}
seeds: 6001
duration: 100s
timeline:
  - {at: 0s, for: 100s, link: {from: all, to: n2, loss: 80%}}
expect:
  - {false_positives: {max: 0}}
  - {state_at_end: {nodes: n2, is: failed}}
  - {load: {packets_per_node_second: {max: 10}}}
