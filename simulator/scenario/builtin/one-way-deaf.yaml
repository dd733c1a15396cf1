# One node can send but not receive, as with a broken receive queue. It suspects all other nodes, and its accusations
# must not get healthy nodes declared failed. It responds to no probe, so verdicts about it are justified.
#
# memberlist alone occasionally has false positives here: a refutation is gossiped only a few times, and a node that
# misses it declares the suspect failed 24 s later. Measured with memberlist over 300 seeds: 24 runs had one or two
# false positives. The limit is twice that maximum; a detector that trusts the faulty node has dozens.
version: 1
name: one-way-deaf
description: n1 of eight loses all inbound packets for two minutes.
cluster: {nodes: 8, join: {seeds: 2}}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
timeline:
  - {at: 10s, for: 2m, link: {from: all, to: n1, cut: true}}
expect:
  - {false_alarms: {max: 4}}
  - {justified: {min: 1}}
