# How long after the verdict the last session of a dead machine is told, for real agents: see docs/measurements.md.
version: 1
name: clients
description: One of five machines with 2000 clients each goes off.
cluster: {nodes: 5, sessions: {each: 2000}}
seeds: 1-4
duration: 50s
timeline:
  - {at: 15s, kill: {node: n3, machine: true}}
expect:
  - {released: {within: 25s, by: one, wrong: 0}}
