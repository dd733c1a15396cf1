# A third of the hosts dies. The work of a survivor must not grow with their number.
version: 1
name: zone-dies
cluster: {nodes: 100, warmup: 35s, join: {converged: true}}
network: {latency: 2ms, jitter: 1ms, loss: 0.5%}
seeds: 6001
duration: 40s
timeline:
  - {at: 1s, kill: {nodes: n68..n100, machine: true}}
expect:
  - {false_positives: {max: 0}}
  - {detected: {p50: 8s}} # memberlist takes 10 s
  - {load: {packets_per_node_second: {max: 17}}}
  - {sockets: {max_per_node: 50}}
