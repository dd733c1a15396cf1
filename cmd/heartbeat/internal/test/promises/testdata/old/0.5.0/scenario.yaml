version: 1
name: firewalls
cluster: {nodes: 4, warmup: 10s}
network: {proxy: 10s}
seeds: 1
duration: 60s
timeline:
  - {at: 1s, for: 15s, link: {from: n2, to: n3, both: true, reject: true}}
  - {at: 20s, for: 15s, link: {from: n1, to: n4, both: true, reset: true}}
  - {at: 40s, kill: {node: n4}}
expect:
  - {false_positives: {max: 0}}
  - {refutations: {max: 20}}
