version: 1
name: kill-restart
description: "n4 is killed, found failed by all, and started again."
cluster: {nodes: 8, settings: {probe.interval: 400ms, probe.timeout: 200ms, gossip.interval: 100ms, sync.interval: 5s, suspicion.mult: 4}}
timeline:
  - {at: 2s, kill: {node: n4}}
  - {at: 20s, start: {node: n4}}
duration: 40s
expect:
  - {false_alarms: {max: 0}}
  - {detected: {node: n4, by: all-live, max: 17s}}
  - {state_at_end: {nodes: all, is: alive}}
