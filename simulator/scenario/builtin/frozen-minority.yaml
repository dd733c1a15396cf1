# The experiment from the Lifeguard paper: some nodes pause for seconds, resume briefly and pause again. While
# running, they accuse healthy nodes whose responses they missed. The metric is how often healthy nodes are declared
# failed.
#
# Measured over 6 seeds: heartbeat has no such false positive, memberlist 13 to 36 per run, and memberlist without
# Lifeguard (probe.awareness_max=1, suspicion.max_timeout_mult=1) 33 to 67.
version: 1
name: frozen-minority
description: Six of twenty nodes pause repeatedly for 16 s, for two minutes.
cluster: {nodes: 20, join: {seeds: 3}}
network: {latency: 1ms, jitter: 500us}
seeds: 1-5
timeline:
  - {at: 10s, for: 2m, flap: {down: 16s, up: 256ms}, pause: {nodes: minority-third}}
expect:
  - {false_alarms: {max: 120, about: healthy}}
  - {false_alarms: {max: 50, about: healthy, observers: healthy}}
