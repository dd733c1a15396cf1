# With --set nodes=150, this corresponds to scripts/overload on two cores.
version: 1
name: overload
description: A third of the nodes is cut off for 3 s while CPU is scarce. They must be idle again within 25 s.
cluster: {nodes: 60, cpu: 1.33%, encryption: true, warmup: 35s, join: {converged: true}}
network: {latency: 1ms, jitter: 500us}
duration: 38s
timeline:
  - {at: 10s, for: 3s, partition: {shape: minority-third}}
expect:
  - {no_verdicts: true}
  - {state_at_end: {nodes: all, is: alive}}
  - {final_over_idle: {max: 2}}
