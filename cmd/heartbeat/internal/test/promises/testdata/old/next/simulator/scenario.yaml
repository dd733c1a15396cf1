version: 1
name: bursts
cluster: {nodes: 4, warmup: 2s, join: {converged: true}}
zones:
  a: {nodes: 2, loss: 1%, burst: 50ms}
  b: {nodes: rest}
network: {latency: 1ms, loss: 0.5%, burst: 20ms}
duration: 10s
timeline:
  - {at: 1s, for: 1s..2s, pause: {node: n2, machine: true}}
  - {at: 4s, for: 2s, link: {from: n1, to: all, loss: 10%, burst: 200ms}}
