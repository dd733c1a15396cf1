# A leader that is paused for a minute must not act as leader when it resumes. Its lease expires by its own clock
# while another candidate takes over.
version: 1
name: takeover-frozen
description: The leader is paused for a minute, twice.
cluster: {nodes: 5, leads: {voters: n1..n3, candidates: {db: [n4, n5]}}}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
timeline:
  - {at: 10s, for: 1m, pause: {node: n4}}
  - {at: 2m, for: 1m, pause: {node: n5}}
expect:
  - {holders: {lead: db, max: 1}}
  - {unheld: {lead: db, max: 12s}}
