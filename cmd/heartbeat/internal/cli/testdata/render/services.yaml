node: n1
condition: connected
at: "2026-03-04T12:00:00Z"
event_id: 0badcafe-9
frozen_since: null
services:
- name: backup
  total: 1
  serving: 0
  "on": []
  not_serving:
  - node: n3
    addr: ""
    state: failing
    since: "2026-03-04T11:00:00Z"
    serving: false
    weight: 0
    tags: {}
    reason: no beat for 26h, expected every 25h
- name: db
  total: 2
  serving: 2
  "on":
  - n1
  - n2
  not_serving: []
- name: search
  total: 2
  serving: 2
  fail_open: true
  "on":
  - n1
  - n2
  not_serving: []
- name: web
  total: 9
  serving: 6
  warning: 1
  "on":
  - n1
  - n3
  - n6
  - rack-7-machine-12
  - n7
  - n8
  not_serving:
  - node: n2
    addr: 10.0.0.2:8080
    state: draining
    since: "2026-03-04T11:59:00Z"
    serving: false
    weight: 100
    tags: {}
    reason: deploy of 2.5
    until: "2026-03-04T12:09:00Z"
  - node: n4
    addr: 10.0.0.4:8080
    state: failing
    since: "2026-03-04T11:59:48Z"
    serving: false
    fail_open: true
    weight: 100
    tags: {}
    reason: HTTP 503
  - node: n5
    addr: 10.0.0.5:8080
    state: lost
    since: "2026-03-04T11:59:57Z"
    serving: false
    weight: 100
    tags: {}
    reason: its node failed
