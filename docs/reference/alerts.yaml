# Prometheus alerting rules for heartbeat. They expect one job per cluster, of
# any name, which scrapes all of its agents:
#
#   rule_files: [alerts.yaml]
#   scrape_configs:
#     - job_name: heartbeat
#       static_configs: [{targets: ["10.0.0.1:7981", "10.0.0.2:7981"]}]
#
# The targets are the agents' api.read_address. An agent exports only the
# problems that it knows itself, so an agent that is not scraped can hide one.
groups:
  - name: heartbeat
    rules:
      # The jobs that scrape agents. A job stays listed while its agents are down.
      - record: job:heartbeat:seen
        expr: >-
          group by (job) (heartbeat_build_info or up{job="heartbeat"}
          or (up and on (job) last_over_time(job:heartbeat:seen[1d])))

      # Also fires for an hour after the job's last target has disappeared.
      - alert: HeartbeatAllAgentsDown
        expr: last_over_time(job:heartbeat:seen[1h]) unless on (job) up == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'No agent of {{ $labels.job }} responds, so no other alert can fire'
          description: 'Run `systemctl status heartbeat` on the hosts. If the agents are running, check api.read_address and the firewall.'

      # Uses the median over all agents, because a single agent may be partitioned. Ephemeral members do not count.
      - alert: HeartbeatMembersFailed
        expr: >-
          floor(quantile by (job) (0.5, (heartbeat_members{state="failed"} - ignoring (state) heartbeat_members_vanished)
          or ignoring (state) heartbeat_members{state="failed"})) >= 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $value }} members of {{ $labels.job }} have failed'
          description: 'List them with `heartbeat members --state failed` on any node, then run `heartbeat why NAME`. If a host is gone permanently, run `heartbeat force-leave NAME`.'

      # The agents report it five minutes after the stop.
      - alert: HeartbeatMemberStopped
        expr: max by (job, subject) (heartbeat_problem{code="member_stopped"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'The agent of {{ $labels.subject }} in {{ $labels.job }} has stopped and has not returned'
          description: 'Start it. If its host is gone permanently, run `heartbeat force-leave --prune {{ $labels.subject }}`.'

      - alert: HeartbeatViewsDiffer
        expr: max by (job) (heartbeat_members{state="alive"}) - min by (job) (heartbeat_members{state="alive"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'Agents of {{ $labels.job }} disagree about the number of alive members'
          description: 'The network may be partitioned. Run `heartbeat partitions` on each side to compare the views.'

      - alert: HeartbeatCutOff
        expr: heartbeat_condition{condition=~"minority|isolated"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} is isolated or in a minority partition'
          description: 'Its view of other members is unreliable. Check its network, and that port 7946 is open for UDP and TCP.'

      - alert: HeartbeatDegraded
        expr: heartbeat_condition{condition="degraded"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} is degraded and detects failures late'
          description: 'Check the host for CPU starvation and packet loss.'

      - alert: HeartbeatNotReady
        expr: heartbeat_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has not joined its cluster'
          description: 'Run `heartbeat health --ready` on the host to see the error for each seed.'

      # The agent may still be healthy. If it is down, HeartbeatMembersFailed fires too.
      - alert: HeartbeatAgentNotScraped
        expr: up == 0 and on (job) job:heartbeat:seen and on (job) up == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Prometheus cannot scrape {{ $labels.instance }}'
          description: 'Run `systemctl status heartbeat` on the host. If the agent is running, check api.read_address and the firewall.'

      - alert: HeartbeatFalseAlarms
        expr: quantile by (job) (0.5, increase(heartbeat_verdicts_overturned_total[1h])) > 3
        labels: {severity: warning}
        annotations:
          summary: 'Members of {{ $labels.job }} are flapping'
          description: 'Members were declared failed and came back without a restart, on more than three occasions in an hour. `heartbeat journal` shows the affected members. Raise verdict.silence to tolerate longer pauses.'

      - alert: HeartbeatTableFull
        expr: increase(heartbeat_members_ignored_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: 'The member table of {{ $labels.instance }} is full'
          description: 'Raise members.max on all nodes, or look for forged members. Without encryption, anyone who reaches the gossip port can add them.'

      # At least half of the agents must agree, because a single agent may be partitioned.
      - alert: HeartbeatServiceDown
        expr: >-
          count by (job, subject) (heartbeat_problem{code="service_down"})
          >= on (job) group_left count by (job) (heartbeat_problems{severity="critical"}) / 2
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Service {{ $labels.subject }} has no healthy instance'
          description: 'Run `heartbeat services {{ $labels.subject }}` to see why.'

      - alert: HeartbeatServiceFailOpen
        expr: >-
          count by (job, subject) (heartbeat_problem{code="service_fail_open"})
          >= on (job) group_left count by (job) (heartbeat_problems{severity="critical"}) / 2
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Service {{ $labels.subject }} has no healthy instance, and unhealthy ones get traffic'
          description: 'Run `heartbeat services {{ $labels.subject }}`. If the instances work, their health check is broken.'

      # The agents have already waited for a minute.
      - alert: HeartbeatServiceDegraded
        expr: >-
          count by (job, subject) (heartbeat_problem{code="service_degraded"})
          >= on (job) group_left count by (job) (heartbeat_problems{severity="critical"}) / 2
        labels: {severity: warning}
        annotations:
          summary: 'Service {{ $labels.subject }} has too few healthy instances'
          description: 'Run `heartbeat services {{ $labels.subject }}` to see why.'

      - alert: HeartbeatServiceUnknown
        expr: max by (job, subject) (heartbeat_problem{code="service_unknown"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'A template names the service {{ $labels.subject }}, which does not exist'
          description: 'Run `heartbeat status` to see the template and the nearest known name.'

      # Five minutes allow for changing the hosts one after the other.
      - alert: HeartbeatTaskConflict
        expr: max by (job, subject) (heartbeat_problem{code="task_conflict"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Hosts declare {{ $labels.subject }} differently'
          description: 'Run `heartbeat status` to see the declarations.'

      - alert: HeartbeatCheckFailing
        expr: max by (job, code, subject) (heartbeat_problem{code=~"check_failing|task_failed"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'A TTL check or task is failing: {{ $labels.subject }}'
          description: 'Run `heartbeat status` to see the host and the reason.'

      - alert: HeartbeatNoLeader
        expr: max by (job, subject) (heartbeat_problem{code=~"lead_no_leader|lead_no_eligible_host|lead_failing|lead_flapping"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Lead {{ $labels.subject }} has no working leader'
          description: 'Run `heartbeat status` to see why.'

      - alert: HeartbeatNoFailover
        expr: max by (job, code, subject) (heartbeat_problem{code=~"lead_no_standby|lead_standbys_stopped|candidate_silent|single_voter"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'One host can stop {{ or $labels.subject "all leads" }} of {{ $labels.job }}'
          description: 'There is only one eligible host, or only one voter. `heartbeat status` shows which.'

      - alert: HeartbeatRotationUnfinished
        expr: max by (job) (heartbeat_problem{code="rotation_unfinished"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A key rotation of {{ $labels.job }} is not finished, so the old key is still accepted'
          description: 'Run `heartbeat keys rotate` to finish it.'

      - alert: HeartbeatNoQuorum
        expr: max by (job) (heartbeat_problem{code=~"voter_no_quorum|no_voters"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'An agent of {{ $labels.job }} reaches no majority of the voters'
          description: 'Without a majority there is no leader. Run `heartbeat status` and `heartbeat leads`.'

      # Five minutes allow for a reboot.
      - alert: HeartbeatVoterRedundancyLost
        expr: max by (job, subject) (heartbeat_problem{code=~"voter_failed|voter_unreachable|voter_state_lost"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Voter {{ $labels.subject }} cannot vote'
          description: 'Leader election tolerates one fewer failure. `heartbeat status` shows the cause and the repair.'

      - alert: HeartbeatJobFailed
        expr: max by (job, subject) (heartbeat_problem{code=~"job_failed|job_interrupted"})
        labels: {severity: warning}
        annotations:
          summary: 'The last run of job {{ $labels.subject }} failed or was interrupted'
          description: 'Run `heartbeat leads` to see the host and the exit code.'

      - alert: HeartbeatJobOverdue
        expr: max by (job, subject) (heartbeat_problem{code="job_overdue"})
        labels: {severity: warning}
        annotations:
          summary: 'Job {{ $labels.subject }} did not start in time'
          description: 'Check its schedule on each host. `heartbeat leads` shows the last run.'

      - alert: HeartbeatReleaseBacklog
        expr: max by (job, instance) (heartbeat_problem{code=~"release_backlog|releases_dropped"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'Session releases on {{ $labels.instance }} are stuck or were dropped'
          description: 'Run `heartbeat status`, and check the releaser on that host.'

      - alert: HeartbeatStateUnsaved
        expr: max by (job, instance) (heartbeat_problem{code=~"state_unsaved|session_store_failing"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} cannot save its state'
          description: 'A restart would lose recent changes. `heartbeat status` shows the file and the error.'

      - alert: HeartbeatStateLost
        expr: max by (job, instance, subject) (heartbeat_problem{code="state_lost"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} could not restore {{ $labels.subject }}'
          description: 'Acknowledged changes, such as drains, were lost. `heartbeat status` shows which kind, and how to clear this alert.'

      # The failure of one or two members has its own alert.
      - alert: HeartbeatIncident
        expr: >-
          max by (job, kind, group, peers) (heartbeat_incident_members{kind!="failed"} or heartbeat_incident_members > 2)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'Incident in {{ $labels.job }}: {{ $labels.kind }} {{ $labels.group }} {{ $labels.peers }}'
          description: '`heartbeat status` describes it, and `heartbeat events --since 1d --kind incident` shows its history.'

      - alert: HeartbeatLinkProblem
        expr: max by (job, code) (heartbeat_problem{code=~"link_broken|link_degraded"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'The network between members of {{ $labels.job }} has the problem {{ $labels.code }}'
          description: 'Run `heartbeat links`, which shows the hosts and the direction.'

      # Any problem without a rule of its own, including those of later releases.
      - alert: HeartbeatOtherProblem
        expr: >-
          max by (job, code) (heartbeat_problem{severity=~"critical|warning",
          code!~"member_failed|member_stopped|partitioned|address_unreachable|service_down|service_fail_open|check_failing|task_failed",
          code!~"lead_no_leader|lead_no_eligible_host|no_voters|voter_no_quorum|voter_failed|voter_unreachable|voter_state_lost",
          code!~"link_broken|link_degraded|state_lost|service_degraded|service_unknown|task_conflict",
          code!~"lead_failing|lead_flapping|lead_no_standby|lead_standbys_stopped|candidate_silent",
          code!~"job_failed|job_interrupted|job_overdue|release_backlog|releases_dropped|state_unsaved|session_store_failing"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.job }} has the problem {{ $labels.code }}'
          description: 'Run `heartbeat status`.'
