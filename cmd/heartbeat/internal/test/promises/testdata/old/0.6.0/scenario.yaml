version: 1
name: limits
cluster: {nodes: 8, cpu: 5%, warmup: 10s, services: {web: all}}
network: {uplink: 10mbit}
zones:
  a: {nodes: 2, uplink: 1mbit}
  b: {nodes: 25%}
  c: {nodes: rest}
seeds: 1
duration: 70s
timeline:
  - {at: 6s, for: 15s, partition: {groups: [a]}}
  - {at: 40s, kill: n8}
expect:
  - {false_positives: 0}
  - {busiest_second: {max: 200}}
  - {sockets: {max_per_node: 50}}
  - {final_over_idle: {max: 5}}
  - {needless_withdrawals: {max: 20}}
