# One node is repeatedly isolated and reconnected. With memberlist alone, it alternates between failed and alive, and
# spreads its own accusations each time it returns.
version: 1
name: flapping-node
description: n1 of eight is isolated and reconnected every 20 s for three minutes.
cluster: {nodes: 8, join: {seeds: 2}}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
timeline:
  - {at: 10s, for: 3m, flap: {down: 20s, up: 20s}, partition: {shape: isolate, node: n1}}
expect:
  - {false_alarms: {max: 2}}
