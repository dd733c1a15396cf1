# One node on the smaller side of a split misses the first round of the roll. That side must still reach its verdicts.
version: 1
name: split-beside-a-cut
cluster: {nodes: 60, warmup: 10s, join: {converged: true}}
network: {latency: 2ms, jitter: 1ms, loss: 0.5%}
zones: {apart: {nodes: 33%}, others: {nodes: rest}}
seeds: 1-8
duration: 22s
timeline:
  - {at: 0s, for: 22s, partition: {groups: [[apart]]}}
  - {at: 1s, for: 2500ms, link: {from: all, to: n5, cut: true}}
expect:
  - {false_positives: {max: 0}}
  - {justified: {min: 1600}} # all pairs of the 20 and the 40 nodes, in both directions
