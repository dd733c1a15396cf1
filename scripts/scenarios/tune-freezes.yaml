# For heartbeat simulate tune: see "Tuned detectors" in docs/reference/measurements.md.
version: 1
name: tune-freezes
description: Of ten VMs, one is frozen for 0.5 to 3 s every 8 s.
cluster: {nodes: 10, join: {converged: true}}
network: {latency: 1ms, loss: 0.1%}
timeline:
  - {at: 1s, every: 8s, times: 7, for: 500ms..3s, pause: {nodes: one, machine: true}}
duration: 60s
