# general-89: detection 13.2 s (memberlist 7.5 s), false positives per run 0.0 (memberlist 3.0), 10 seeds, SLOWER
# heartbeat simulate compare general-89.yaml --arm memberlist --arm heartbeat
version: 1
name: general-89
cluster: {nodes: 11, warmup: 34s, join: {converged: true}}
network: {latency: 1ms}
duration: 55s
timeline:
  - {at: 0s, for: 55s, link: {from: all, to: all, delay: 1ms, jitter: 200us, loss: 0%}}
  - {at: 0s, for: 55s, link: {from: n1..n2, to: n3..n11, both: true, delay: 41ms}}
  - {at: 0s, for: 55s, link: {from: n3..n5, to: n6..n11, both: true, delay: 26ms}}
  - {at: 0s, for: 55s, link: {from: n6..n8, to: n9..n11, both: true, delay: 80ms}}
  - {at: 5s, for: 10s, partition: {groups: [[n1, n5, n7, n2, n4]]}}
  - {at: 20s, kill: {nodes: [n11, n4, n1, n2, n7, n5, n3], stagger: 326ms, machine: true}}
seeds: 101-110
