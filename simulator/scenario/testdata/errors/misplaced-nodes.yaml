version: 1
name: x
nodes: 5
