# A rolling upgrade: each node in turn leaves gracefully and restarts. No node may be declared failed, and all must be
# alive at the end.
version: 1
name: rolling-restart
description: Six nodes restart gracefully, 20 s apart.
cluster: {nodes: 6, join: {seeds: 2}}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
timeline:
  - {at: 10s, restart: {nodes: all, graceful: true, down: 2s, stagger: 20s}}
expect:
  - {no_verdicts: true}
  - {converged: {within: 60s}}
  - {state_at_end: {nodes: all, is: alive}}
