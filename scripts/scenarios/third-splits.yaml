# A third of the hosts is cut off for 30 s. The time to heal may not grow much with --set nodes=N.
version: 1
name: third-splits
cluster: {nodes: 100, warmup: 10s, join: {converged: true}}
network: {latency: 2ms, jitter: 1ms, loss: 0.5%}
zones: {apart: {nodes: 33%}, others: {nodes: rest}}
duration: 45s
timeline:
  - {at: 0s, for: 30s, partition: {groups: [[apart]]}}
expect:
  - {false_positives: {max: 0}}
  - {converged: {within: 5s}}
