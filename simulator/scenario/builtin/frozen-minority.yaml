# The experiment from the Lifeguard paper: some nodes pause for seconds, resume briefly and pause again. While
# running, they accuse healthy nodes whose responses they missed. The metric is how often healthy nodes are declared
# failed.
#
# Measured with memberlist over 180 seeds: 27 such false positives per run (maximum 72), 8 of them by healthy
# observers (maximum 28). The limits leave a margin because runs vary. Without Lifeguard (probe.awareness_max=1,
# suspicion.max_timeout_mult=1), the counts are 1,760 and 1,195.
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
