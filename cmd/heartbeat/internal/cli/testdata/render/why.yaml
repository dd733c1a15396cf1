node: n1
condition: connected
at: "2026-03-04T12:01:00Z"
name: n7
member:
  name: n7
  addr: 10.0.0.7:7946
  tags: {}
  state: failed
  incarnation: 3
  since: "2026-03-04T12:00:03.22Z"
  first_seen: "2026-03-04T11:59:00Z"
  forced_out: false
  local: false
detector: verdicts
journal_since: "2026-03-04T11:59:00Z"
story:
- "n7 was declared failed 8s ago: it stopped answering"
- "A name may hold \e[2J."
steps:
- at: "2026-03-04T12:00:00Z"
  kind: accused
  text: n3 suspects n7, which did not answer a probe
- at: "2026-03-04T12:00:03.22Z"
  kind: verdict
  text: "n1 declares n7 failed\e[2J"
case:
  incarnation: 3
  began: "2026-03-04T12:00:00Z"
  ended: "2026-03-04T12:00:03.22Z"
  took_ms: 3220
  outcome: verdict
  accusers:
  - by: n3
    at: "2026-03-04T12:00:00Z"
    after_ms: 0
    late: false
  - by: n8
    at: "2026-03-04T12:00:04Z"
    after_ms: 4000
    late: true
  testimonies:
  - by: n9
    at: "2026-03-04T12:00:00.6Z"
    after_ms: 600
    late: false
  - by: n4
    at: "2026-03-04T12:00:00.9Z"
    after_ms: 900
    late: false
  abstentions: []
  answers: []
  hearers: []
rules:
  witnesses:
  - n9
  - n1
  - n4
  quorum: 2
  patience_ms: 1200
  majority: true
evidence:
- at: "2026-03-04T11:59:00Z"
  member: n7
  kind: joined
  incarnation: 3
  by: ""
  via: engine
  note: it joined the cluster
- at: "2026-03-04T12:00:00Z"
  member: n7
  kind: accused
  incarnation: 3
  by: n3
  via: inbound
  note: n3 got no answer from it
- at: "2026-03-04T12:00:00.6Z"
  member: n7
  kind: testified
  incarnation: 3
  by: n9
  via: inbound
  note: ""
- at: "2026-03-04T12:00:00.9Z"
  member: n7
  kind: testified
  incarnation: 3
  by: n4
  via: inbound
  note: ""
- at: "2026-03-04T12:00:03.22Z"
  member: n7
  kind: verdict
  incarnation: 3
  by: ""
  via: rule
  note: accused by n3, confirmed
- at: "2026-03-04T12:00:04Z"
  member: n7
  kind: accused
  incarnation: 3
  by: n8
  via: inbound
  note: ""
