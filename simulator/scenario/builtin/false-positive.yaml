# Shows false positives, so it expects nothing. Every node runs, and reaches every other through the middle one. Without
# indirect probes, memberlist still declares the far side failed whenever a refutation comes too late. To see what
# indirect probes change:
#
#   heartbeat simulate compare false-positive --arm probe.indirect=0 --arm probe.indirect=3
version: 1
name: false-positive
description: memberlist without indirect probes declares healthy nodes failed in a partial partition.
cluster: {nodes: 5, detector: upstream, settings: {probe.indirect: 0}}
zones:
  west: {nodes: rest}
  middle: {nodes: 1}
  east: {nodes: rest}
network: {latency: 1ms, jitter: 500us}
seeds: 1-12
duration: 130s
timeline:
  - {at: 5s, for: 2m, partition: {groups: [west, east], via: middle}}
