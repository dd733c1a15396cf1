version: 1
name: bridge
description: "Two sides that do not see each other, and n4, which sees both: nobody is declared failed."
cluster: {nodes: 8, settings: {probe.interval: 400ms, probe.timeout: 200ms, gossip.interval: 100ms, probe.indirect: 6, suspicion.mult: 4}}
timeline:
  - {at: 2s, for: 27s, partition: {shape: bridge, groups: [[n1, n2, n3], [n5, n6, n7, n8]], via: n4}}
duration: 29s
expect:
  - {false_alarms: {max: 2}}
  - {state_at_end: {nodes: n4, is: alive}}
