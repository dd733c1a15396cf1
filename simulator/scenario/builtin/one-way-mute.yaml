# One node can receive but not send, as with an outbound firewall rule. It learns that it is suspected, but cannot
# refute the suspicion.
version: 1
name: one-way-mute
description: n1 of eight loses all outbound packets for two minutes.
cluster: {nodes: 8, join: {seeds: 2}}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
timeline:
  - {at: 10s, for: 2m, link: {from: n1, to: all, cut: true}}
expect:
  - {false_alarms: {max: 0}}
  - {justified: {min: 1}}
