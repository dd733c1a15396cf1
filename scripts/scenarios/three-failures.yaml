# Compares detection on the virtual and the netns engine: see docs/reference/measurements.md.
version: 1
name: three-failures
description: Eight kills, eight power losses and eight permanent pauses among 50 nodes, one after another.
cluster: {nodes: 50, join: {seeds: 3}}
duration: 185s
timeline:
  - {at: 2000ms, kill: {node: n32}}
  - {at: 9300ms, kill: {node: n31, machine: true}}
  - {at: 16600ms, for: 168400ms, pause: {node: n30}}
  - {at: 23900ms, kill: {node: n29}}
  - {at: 31200ms, kill: {node: n28, machine: true}}
  - {at: 38500ms, for: 146500ms, pause: {node: n27}}
  - {at: 45800ms, kill: {node: n26}}
  - {at: 53100ms, kill: {node: n25, machine: true}}
  - {at: 60400ms, for: 124600ms, pause: {node: n24}}
  - {at: 67700ms, kill: {node: n23}}
  - {at: 75000ms, kill: {node: n22, machine: true}}
  - {at: 82300ms, for: 102700ms, pause: {node: n21}}
  - {at: 89600ms, kill: {node: n20}}
  - {at: 96900ms, kill: {node: n19, machine: true}}
  - {at: 104200ms, for: 80800ms, pause: {node: n18}}
  - {at: 111500ms, kill: {node: n17}}
  - {at: 118800ms, kill: {node: n16, machine: true}}
  - {at: 126100ms, for: 58900ms, pause: {node: n15}}
  - {at: 133400ms, kill: {node: n14}}
  - {at: 140700ms, kill: {node: n13, machine: true}}
  - {at: 148000ms, for: 37000ms, pause: {node: n12}}
  - {at: 155300ms, kill: {node: n11}}
  - {at: 162600ms, kill: {node: n10, machine: true}}
  - {at: 169900ms, for: 15100ms, pause: {node: n9}}
