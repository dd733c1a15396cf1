node: n1
condition: connected
view_version: 7
event_id: 0badcafe-9
at: "2026-03-04T12:00:00Z"
total: 5
members:
- name: n1
  addr: 10.0.0.1:7946
  tags:
    dc: eu
    role: web
  state: alive
  incarnation: 1
  since: "2026-03-04T11:57:00Z"
  first_seen: "2026-03-04T11:57:00Z"
  forced_out: false
  local: true
- name: n2
  addr: 10.0.0.2:7946
  tags: {}
  state: suspect
  incarnation: 4
  since: "2026-03-04T11:59:58.5Z"
  first_seen: "2026-03-02T10:00:00Z"
  forced_out: false
  local: false
  accused_by:
  - n1
  - "n3\e"
  rtt_ms: 0.71234
- name: n3
  addr: "[fd00::3]:7946"
  tags:
    note: "evil\e[2J\u202e\nn9"
  state: failed
  incarnation: 2
  since: "2026-03-04T09:00:00Z"
  first_seen: "2026-03-04T09:00:00Z"
  forced_out: false
  probation: true
  local: false
- name: n4
  addr: 10.0.0.4:17946
  tags:
    a: ""
  state: left
  incarnation: 0
  since: "2026-03-04T12:00:00.01Z"
  first_seen: "2026-03-04T11:58:30Z"
  forced_out: true
  local: false
- name: 東京
  addr: 10.0.0.5:7946
  tags:
    role: db
  state: alive
  incarnation: 1
  since: "2026-03-04T11:58:30Z"
  first_seen: "2026-03-04T11:58:30Z"
  forced_out: false
  local: false
  rtt_ms: 12.5
