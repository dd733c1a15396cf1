# A crash that all others notice, and the way back.
version: 1
name: compose-kill
cluster: {nodes: 5, warmup: 1s}
timeline:
  - {at: 1s, kill: {node: n4}}
  - {at: 22s, start: {node: n4}}
  - {at: 28s, leave: {node: n5}}
duration: 32s
expect:
  - {false_alarms: {max: 0}}
  - {detected: {node: n4, by: all-live, max: 20s}}
  - {state_at_end: {node: n4, is: alive}}
  - {state_at_end: {node: n5, is: left}}
