# For heartbeat simulate tune: see "Tuned detectors" in docs/reference/measurements.md.
version: 1
name: tune-bursts
description: Three of ten hosts lose a tenth of their packets, in bursts of 0.5 s on average.
cluster: {nodes: 10, join: {converged: true}}
network: {latency: 1ms, loss: 0.1%}
timeline:
  - {at: 1s, for: 55s, link: {from: n1..n3, to: all, both: true, loss: 10%, burst: 500ms}}
duration: 60s
