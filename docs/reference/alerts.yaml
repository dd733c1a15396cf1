# Prometheus alerting rules for heartbeat. They expect one job per cluster, which
# scrapes all of its agents:
#
#   rule_files: [alerts.yaml]
#   scrape_configs:
#     - job_name: heartbeat
#       authorization: {credentials_file: /etc/prometheus/heartbeat.token}
#       static_configs: [{targets: ["10.0.0.1:7980", "10.0.0.2:7980"]}]
#
# The token is the one in api.token_file. An API that listens beyond loopback
# requires a token or mutual TLS.
groups:
  - name: heartbeat
    rules:
      # Uses the median over all agents, because a single agent may be partitioned.
      - alert: HeartbeatMembersFailed
        expr: floor(quantile by (job) (0.5, heartbeat_members{state="failed"})) >= 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $value }} members of {{ $labels.job }} have failed'
          description: 'List them with `heartbeat members --state failed` on any node, then run `heartbeat why NAME`. If a host is gone permanently, run `heartbeat force-leave NAME`.'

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
        expr: up{job="heartbeat"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Prometheus cannot scrape {{ $labels.instance }}'
          description: 'Run `systemctl status heartbeat` on the host. If the agent is running, check api.address and the token.'

      - alert: HeartbeatFalseAlarms
        expr: quantile by (job) (0.5, increase(heartbeat_verdicts_overturned_total[1h])) > 3
        labels: {severity: warning}
        annotations:
          summary: 'Members of {{ $labels.job }} are flapping'
          description: 'Agents are crashing and restarting, or packets are being lost. `heartbeat journal` shows the affected members. Raise verdict.silence to tolerate longer pauses.'

      - alert: HeartbeatTableFull
        expr: increase(heartbeat_members_ignored_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: 'The member table of {{ $labels.instance }} is full'
          description: 'Raise members.max on all nodes, or look for forged members. Without encryption, anyone who reaches the gossip port can add them.'
