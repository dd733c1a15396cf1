# Measures service discovery as clients see it: how long a node lists an unhealthy or unreachable instance, and how
# long it omits a healthy one.
#
# The health checks on n2 fail while its host stays up. The agent on n3 restarts, and the agent on n4 is killed and back
# within a minute, which must not move any traffic. The host of n5 fails. Then n1 and n6 are partitioned from the others,
# and must still list instances.
version: 1
name: unwell
description: Six of ten nodes run a service. Instances fail checks, lose their agent or host, and are partitioned.
cluster: {nodes: 10, join: {seeds: 2}, services: {web: n1..n6}}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
timeline:
  - {at: 10s, for: 1m, unwell: {service: web, nodes: n2}}
  - {at: 90s, restart: {node: n3, graceful: true, down: 5s}}
  - {at: 2m, kill: {node: n4}}
  - {at: 150s, kill: {node: n5, machine: true}}
  - {at: 170s, start: n4}
  - {at: 4m, for: 40s, partition: {groups: [[n1, n6]]}}
expect:
  - {misrouted: {service: web, p99: 15s}}
  - {missing: {service: web, p99: 5s}}
