# The words of the format that ../../scenario.yaml lacks.
version: 1
name: newer-words
cluster:
  nodes: 8
  join: {converged: true}
  services: {web: n1..n4}
  leads: {voters: [n1, n2, n3], candidates: {db: [n4, n5]}, lease: 5s}
  sessions: {each: 20, beat: 5s, ttl: 15s}
seeds: 1-3
timeline:
  - {at: 10s, for: 20s, unwell: {service: web, nodes: [n2]}}
  - {at: 40s, for: 5s, pause: {node: n6, machine: true}}
  - {at: 1m, kill: {nodes: [n4], machine: true}}
expect:
  - {misrouted: {service: web, p99: 9s, max: 10s}}
  - {missing: {service: web, p99: 19s, max: 20s}}
  - {holders: {lead: db, max: 1}}
  - {unheld: {lead: db, p99: 14s, max: 15s}}
  - {released: {within: 25s, by: one, wrong: 0}}
