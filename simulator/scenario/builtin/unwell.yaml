# What users feel of services: for how long a node sends requests to an instance that does not answer, or lets one idle that would.
#
# The checks of n2 fail while its machine is fine; the agent of n3 is restarted and that of n4 is killed, which must move no
# traffic; n5 goes off with its machine; then n1 and n6 are cut off from the others, and keep a list. The
# partition is shorter than a minute, after which they would list n4 again only when its agent returns.
version: 1
name: unwell
description: A web server on six of ten nodes fails its checks, loses its agent, dies with its machine, and is cut off.
cluster: {nodes: 10, join: {seeds: 2}, services: {web: n1..n6}}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
timeline:
  - {at: 10s, for: 1m, unwell: {service: web, nodes: n2}}
  - {at: 90s, restart: {node: n3, graceful: true, down: 5s}}
  - {at: 2m, kill: {node: n4}}
  - {at: 150s, kill: {node: n5, machine: true}}
  - {at: 4m, for: 40s, partition: {groups: [[n1, n6]]}}
expect:
  - {misrouted: {service: web, p99: 15s}}
  - {missing: {service: web, p99: 5s}}
