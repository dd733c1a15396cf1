# Two faults in a row, each too short for a verdict. The second cuts off an observer just when the first member returns,
# so the observer misses the refutation and its own probe goes unanswered.
version: 1
name: fault-then-observer-outage
cluster: {nodes: 5, join: {converged: true}}
network: {latency: 1ms, jitter: 200us}
seeds: 1-10
timeline:
  - {at: 5s, for: 4.8s, pause: {nodes: n1}}
  - {at: 9.8s, for: 1.2s, link: {from: n2, to: all, both: true, cut: true}}
  - {at: 25s, for: 1.7s, link: {from: n3, to: all, both: true, cut: true}}
  - {at: 26.7s, for: 1.1s, link: {from: n4, to: all, both: true, cut: true}}
duration: 40s
expect:
  - {false_alarms: {max: 0}}
  - {justified: {max: 0}}
