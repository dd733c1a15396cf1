# crashes-100 while five services change a second.
version: 1
name: crashes-and-services
cluster: {nodes: 100, services: {web: n1..n100}}
network: {loss: 1%}
seeds: 1-30
timeline:
  - {at: 10s, for: 200ms, every: 400ms, times: 145, unwell: {service: web, nodes: one}}
  - {at: 20s, every: 12s, times: 4, kill: {nodes: one}}
duration: 70s
