# Measures the failover time when the leader's host or only its agent fails. There is no leader until the lease
# expires; it is renewed three times per lease duration.
#
# Either candidate may be elected first. Every later fault hits the leader, because the other candidate has just been
# down.
version: 1
name: takeover
description: The leader's host fails, then the next leader's process crashes, four times.
cluster: {nodes: 5, leads: {voters: n1..n3, candidates: {db: [n4, n5]}}}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
timeline:
  - {at: 10s, every: 61s, times: 4, kill: {node: n4, machine: true}}
  - {at: 30s, every: 61s, times: 4, start: {node: n4}}
  - {at: 40s, every: 61s, times: 4, restart: {node: n5, down: 20s}}
duration: 5m
expect:
  - {holders: {lead: db, max: 1}}
  - {unheld: {lead: db, max: 12s}}
