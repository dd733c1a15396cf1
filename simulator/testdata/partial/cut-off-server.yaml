# n3 stays alive, but n1's clients cannot reach its server, so n1 must stop listing it.
version: 1
name: cut-off-server
cluster: {nodes: 4, warmup: 35s, services: {web: all}}
network: {latency: 500us, jitter: 200us, loss: 0.5%}
timeline:
  - {at: 2s, for: 60s, link: {from: n1, to: n3, both: true, cut: true}}
duration: 90s
seeds: 1-10
expect:
  - {no_verdicts: true}
  - {misrouted: {service: web, max: 15s}}
