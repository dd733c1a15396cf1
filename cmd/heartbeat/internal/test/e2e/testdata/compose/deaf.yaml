# One node hears nothing, but can be heard.
version: 1
name: compose-deaf
cluster: {nodes: 5, warmup: 1s}
timeline:
  - {at: 1s, for: 24s, link: {from: all, to: n3, cut: true}}
duration: 28s
expect:
  - {justified: {min: 1}}
