# Indirect probes through n1 succeed, so a rejecting firewall must do no more harm than one that drops.
version: 1
name: rejected-link
description: A firewall rejects everything between n2 and n3, and n1 reaches both.
cluster: {nodes: 3}
network: {latency: 500us, jitter: 200us}
seeds: 1-10
timeline:
  - {at: 2s, for: 30s, link: {from: n2, to: n3, both: true, reject: true}}
duration: 40s
expect:
  - {no_verdicts: true}
  - {suspicions: {max: 2}}
  - {refutations: {max: 2}}
