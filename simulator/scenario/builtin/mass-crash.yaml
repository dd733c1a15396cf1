# Many nodes crash at once, as when a rack fails. The crashed nodes cannot relay indirect probes, so detection can
# take longer than for one crash. The survivors must not declare each other failed.
version: 1
name: mass-crash
description: Of twenty nodes, three processes and three hosts die at once.
cluster: {nodes: 20, join: {seeds: 3}}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
duration: 2m30s
timeline:
  - {at: 10s, kill: {nodes: 15%}}
  - {at: 10s, kill: {nodes: 15%, machine: true}}
expect:
  - {false_alarms: {max: 0}}
  - {detected: {by: all-live, max: 30s}}
