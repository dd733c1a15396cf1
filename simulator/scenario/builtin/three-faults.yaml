# A scenario that is short enough for real agents. A detector must tell three faults apart: a partial
# partition and a brief cut must cause no verdict, and a lasting split must be detected and must heal.
version: 1
name: three-faults
description: Five nodes ride out a partial partition and a 3 s cut, then detect a split and heal.
cluster: {nodes: 5}
zones:
  left: {nodes: rest}
  middle: {nodes: 1}
  right: {nodes: rest}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
duration: 75s
timeline:
  - {at: 2s, for: 25s, partition: {groups: [left, right], via: middle}}
  - {at: 32s, for: 3s, partition: {shape: isolate, node: n5}}
  - {at: 42s, for: 20s, partition: {groups: [left]}}
expect:
  - {false_positives: {max: 0}}
  - {brief_outages: {max: 0}}
  - {justified: {min: 6}}
  - {converged: {within: 10s}}
