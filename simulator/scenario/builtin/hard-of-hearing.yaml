# One node loses 80% of inbound packets, as with a bad cable. Gossip is retransmitted, so the node eventually receives
# and refutes every accusation. With memberlist alone it stays in the member list while the link is bad, and requests
# to it time out. It should be removed from all lists within a minute or two and stay out until a minute after the
# link recovers, without affecting other nodes. Verdicts about it are justified because most packets to it are lost.
version: 1
name: hard-of-hearing
description: n1 of twelve loses 80% of inbound packets for five minutes.
cluster: {nodes: 12, join: {seeds: 2}}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
duration: 400s
timeline:
  - {at: 10s, for: 5m, link: {from: all, to: n1, loss: 80%}}
expect:
  - {false_alarms: {max: 0}}
  - {justified: {min: 1}}
  - {converged: {within: 75s}}
