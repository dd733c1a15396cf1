# A rack has no path to the others for a moment. A verdict would be justified and so no false positive, but nobody
# wants a failover for it. The simulator counts such verdicts as brief outages.
version: 1
name: switch-restart
description: A rack of four hosts among twelve loses its uplink for 3 s.
cluster: {nodes: 12, warmup: 35s}
zones:
  rack: {nodes: 33%}
network: {latency: 1ms, jitter: 500us}
seeds: 1-10
brief_outage: 1h # also with --set for=...
timeline:
  - {at: 5s, for: 3s, partition: {groups: [rack]}}
expect:
  - {false_positives: {max: 0}}
  - {brief_outages: {max: 0}}
