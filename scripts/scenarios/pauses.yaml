# For trying a longer verdict.silence: see docs/start/how-it-works.md.
version: 1
name: pauses
description: Ten times, 20 s apart, one of twenty hosts freezes for 7 s.
cluster: {nodes: 20}
timeline:
  - {at: 10s, for: 7s, every: 20s, times: 10, pause: {nodes: one, machine: true}}
expect:
  - {false_alarms: {max: 0}}
