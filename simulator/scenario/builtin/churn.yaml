# Constant membership churn, as under an autoscaler: every minute one node stops and a stopped node restarts. Killed
# processes and dead hosts alternate.
version: 1
name: churn
description: One of twelve nodes crashes and restarts 40 s later, four times, a minute apart.
cluster: {nodes: 12, join: {seeds: 3}}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
timeline:
  - {at: 10s, every: 2m, times: 2, kill: {nodes: one}}
  - {at: 70s, every: 2m, times: 2, kill: {nodes: one, machine: true}}
  - {at: 50s, every: 1m, times: 4, start: {nodes: one}}
expect:
  - {false_alarms: {max: 0}}
  - {detected: {by: all-live, max: 20s}}
  - {converged: {within: 60s}}
