version: 1
name: upstream
cluster:
  nodes: 5
  upstream: n4..n6
  services: {web: n1}
