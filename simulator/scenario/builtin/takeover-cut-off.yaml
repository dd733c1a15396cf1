# A partitioned leader cannot be notified that it lost its lease, so it must step down on its own before the next
# leader is elected. One voter is partitioned with it; the other two form a quorum.
version: 1
name: takeover-cut-off
description: The leader and one of three voters are partitioned for a minute, twice.
cluster: {nodes: 5, leads: {voters: n1..n3, candidates: {db: [n4, n5]}}}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
timeline:
  - {at: 10s, for: 1m, partition: {groups: [[n1, n4]]}}
  - {at: 2m, for: 1m, partition: {groups: [[n2, n5]]}}
expect:
  - {holders: {lead: db, max: 1}}
  - {unheld: {lead: db, max: 12s}}
