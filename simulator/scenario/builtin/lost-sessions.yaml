# When a host fails, exactly one other node gets a release event for each of its client sessions, so that it can free
# the session's resources.
#
# The agent on n4 restarts, which must release no session: its clients stay and resume their keepalives. Then the host
# of n3 fails, followed a second later by that of n7, which may be responsible for releasing some of n3's sessions.
version: 1
name: lost-sessions
description: Ten nodes have fifty clients each. An agent restarts, then two hosts fail a second apart.
cluster: {nodes: 10, join: {seeds: 2}, sessions: {each: 50, beat: 10s, ttl: 30s}}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
timeline:
  - {at: 10s, restart: {node: n4, down: 10s}}
  - {at: 1m, kill: {nodes: [n3, n7], stagger: 1s, machine: true}}
expect:
  - {released: {within: 25s, by: one, wrong: 0}}
