# It names a node that the cluster does not have.
version: 1
name: compose-stranger
cluster: {nodes: 8}
timeline:
  - {at: 1s, kill: {node: n7}}
