# What becomes of clients' sessions when machines die: one other node is told of each, so that it can release what the session held.
#
# The agent of n4 is restarted, which must release nobody: its clients stay, and beat again when it is back. Then the machine of n3 goes off, and a
# second later that of n7, which may just be the one that is to release a session of n3's.
version: 1
name: lost-sessions
description: Ten nodes have fifty clients each. An agent is restarted, then a machine goes off, and a second later another one.
cluster: {nodes: 10, join: {seeds: 2}, sessions: {each: 50, beat: 10s, ttl: 30s}}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
timeline:
  - {at: 10s, restart: {node: n4, down: 10s}}
  - {at: 1m, kill: {nodes: [n3, n7], stagger: 1s, machine: true}}
expect:
  - {released: {within: 25s, by: one, wrong: 0}}
