# The link between two nodes flaps. All other nodes reach both, so indirect probes must keep either from declaring the
# other failed.
version: 1
name: flapping-link
description: The link between n1 and n2 goes down and up every 5 s for two minutes.
cluster: {nodes: 6}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
timeline:
  - {at: 10s, for: 2m, flap: {down: 5s, up: 5s}, link: {from: n1, to: n2, both: true, cut: true}}
expect:
  - {false_alarms: {max: 0}}
  - {state_at_end: {nodes: all, is: alive}}
