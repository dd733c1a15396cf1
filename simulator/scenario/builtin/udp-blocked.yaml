# A firewall allows TCP but drops UDP, a common installation mistake. Probes fall back to TCP, so no node is declared
# failed and the mistake is easy to miss. Gossip stops, however, and updates spread only through the infrequent state
# exchange.
version: 1
name: udp-blocked
description: UDP is dropped between all nodes for two minutes.
cluster: {nodes: 6}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
timeline:
  - {at: 10s, for: 2m, link: {from: all, to: all, cut: true, only: udp}}
expect:
  - {false_alarms: {max: 0}}
