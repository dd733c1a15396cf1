# For heartbeat simulate tune: see "Tuned detectors" in docs/reference/measurements.md.
version: 1
name: tune-pauses
description: Of ten processes, one pauses for 0.5 to 4 s every 8 s.
cluster: {nodes: 10, join: {converged: true}}
network: {latency: 1ms, loss: 0.1%}
timeline:
  - {at: 1s, every: 8s, times: 7, for: 500ms..4s, pause: {nodes: one}}
duration: 60s
