# A third of the hosts loses power. Neither the time nor a survivor's bytes may grow much with --set nodes=N.
version: 1
name: third-dies
cluster: {nodes: 100, warmup: 10s, join: {converged: true}}
network: {latency: 2ms, jitter: 1ms, loss: 0.5%}
zones: {lost: {nodes: 33%}, others: {nodes: rest}}
duration: 20s
timeline:
  - {at: 0s, kill: {nodes: lost, machine: true}}
expect:
  - {false_positives: {max: 0}}
  - {converged: {within: 10s}}
  - {load: {bytes_per_node_second: {max: 2500}}} # 50 kB in the whole run, without headers
