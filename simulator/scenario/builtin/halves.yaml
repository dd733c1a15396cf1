# The classic network partition. Each side declares the other failed, which is justified because it is unreachable.
# memberlist alone forgets failed nodes and stays split permanently (try heal.interval=0); partition healing
# reconnects the sides.
version: 1
name: halves
description: The cluster is split in half for two minutes.
cluster: {nodes: 6}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
timeline:
  - {at: 10s, for: 2m, partition: {shape: halves}}
expect:
  - {false_alarms: {max: 0}}
  - {justified: {min: 1}}
  - {converged: {within: 10s}}
