# An accepted connection does not prove that the peer is alive, so the instance on n3 must lose its traffic.
version: 1
name: sidecar
description: A local proxy accepts every outgoing connection, as in a service mesh. The pod n3 is deleted.
cluster: {nodes: 3, warmup: 35s, services: {web: all}}
network: {latency: 500us, jitter: 200us, proxy: 10s}
seeds: 1-10
timeline:
  - {at: 2s, kill: {node: n3, machine: true}}
duration: 90s
expect:
  - {detected: {max: 30s}}
  - {misrouted: {service: web, max: 30s}}
