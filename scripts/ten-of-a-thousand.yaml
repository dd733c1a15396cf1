# The size at which others have measured members that receive a fifth (Rapid, 2018). It takes ten
# minutes of one core.
version: 1
name: ten-of-a-thousand
description: Ten of a thousand nodes receive a fifth of what is sent to them.
cluster: {nodes: 1000}
network: {latency: 2ms, jitter: 1ms}
seeds: 1
duration: 200s
timeline:
  - {at: 60s, for: 140s, link: {from: all, to: n1..n10, loss: 80%}}
