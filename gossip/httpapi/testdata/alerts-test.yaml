# What docs/reference/alerts.yaml says of a cluster, as `promtool test rules` plays it. Each
# test tells all alerts that fire then, so that one too many fails as well.
rule_files: [../../../docs/reference/alerts.yaml]
evaluation_interval: 1m

tests:
  - name: all is well
    interval: 1m
    input_series:
      - {series: 'up{job="heartbeat", instance="n1"}', values: '1+0x120'}
      - {series: 'heartbeat_ready{job="heartbeat", instance="n1"}', values: '1+0x120'}
      - {series: 'heartbeat_members{job="heartbeat", instance="n1", state="alive"}', values: '3+0x120'}
      - {series: 'heartbeat_members{job="heartbeat", instance="n2", state="alive"}', values: '3+0x120'}
      - {series: 'heartbeat_members{job="heartbeat", instance="n1", state="failed"}', values: '0+0x120'}
      - {series: 'heartbeat_condition{job="heartbeat", instance="n1", condition="connected"}', values: '1+0x120'}
      - {series: 'heartbeat_condition{job="heartbeat", instance="n1", condition="isolated"}', values: '0+0x120'}
      - {series: 'heartbeat_condition{job="heartbeat", instance="n1", condition="degraded"}', values: '0+0x120'}
      - {series: 'heartbeat_verdicts_overturned_total{job="heartbeat", instance="n1"}', values: '7+0x120'}
      - {series: 'heartbeat_members_ignored_total{job="heartbeat", instance="n1"}', values: '7+0x120'}
    promql_expr_test:
      - {expr: 'ALERTS', eval_time: 2h}

  - name: n3 has crashed
    interval: 1m
    input_series:
      - {series: 'heartbeat_members{job="heartbeat", instance="n1", state="failed"}', values: '0+0x4 1+0x20'}
      - {series: 'heartbeat_members{job="heartbeat", instance="n2", state="failed"}', values: '0+0x4 1+0x20'}
      - {series: 'heartbeat_members{job="heartbeat", instance="n3", state="failed"}', values: '0+0x4 stale'}
      - {series: 'up{job="heartbeat", instance="n3"}', values: '1+0x4 0+0x20'}
      - {series: 'up{job="heartbeat", instance="n1"}', values: '1+0x24'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 5m}
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 6m
        exp_samples: [{labels: 'ALERTS{alertname="HeartbeatMembersFailed", alertstate="firing", job="heartbeat", severity="critical"}', value: 1}]
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="HeartbeatMembersFailed"}', value: 1}
          - {labels: '{alertname="HeartbeatAgentNotScraped"}', value: 1}

  - name: spot instances have vanished
    interval: 1m
    input_series:
      - {series: 'heartbeat_members{job="heartbeat", instance="n1", state="failed"}', values: '4+0x20'}
      - {series: 'heartbeat_members_vanished{job="heartbeat", instance="n1"}', values: '4+0x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="HeartbeatMembersFailed"}', eval_time: 10m}

  - name: one of three holds another failed, and the others do not
    interval: 1m
    input_series:
      - {series: 'heartbeat_members{job="heartbeat", instance="n1", state="failed"}', values: '1+0x20'}
      - {series: 'heartbeat_members{job="heartbeat", instance="n2", state="failed"}', values: '0+0x20'}
      - {series: 'heartbeat_members{job="heartbeat", instance="n3", state="failed"}', values: '0+0x20'}
      - {series: 'heartbeat_members{job="heartbeat", instance="n1", state="alive"}', values: '2+0x20'}
      - {series: 'heartbeat_members{job="heartbeat", instance="n2", state="alive"}', values: '3+0x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples: [{labels: '{alertname="HeartbeatViewsDiffer"}', value: 1}]

  - name: a host has not returned from a reboot
    interval: 1m
    input_series:
      - {series: 'heartbeat_problem{job="heartbeat", instance="n1", code="member_stopped", severity="warning", subject="n3"}', values: '1+0x20'}
    promql_expr_test:
      - expr: 'count by (alertname, subject) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples: [{labels: '{alertname="HeartbeatMemberStopped", subject="n3"}', value: 1}]

  - name: two are cut off, one degraded
    interval: 1m
    input_series:
      - {series: 'heartbeat_condition{job="heartbeat", instance="n1", condition="isolated"}', values: '1+0x20'}
      - {series: 'heartbeat_condition{job="heartbeat", instance="n2", condition="minority"}', values: '1+0x20'}
      - {series: 'heartbeat_condition{job="heartbeat", instance="n3", condition="degraded"}', values: '1+0x20'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 1m
        exp_samples: [{labels: '{alertname="HeartbeatCutOff"}', value: 2}]
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="HeartbeatCutOff"}', value: 2}
          - {labels: '{alertname="HeartbeatDegraded"}', value: 1}

  - name: an agent does not get into its cluster
    interval: 1m
    input_series:
      - {series: 'heartbeat_ready{job="heartbeat", instance="n1"}', values: '0+0x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples: [{labels: '{alertname="HeartbeatNotReady"}', value: 1}]

  - name: members fail and come back, and strangers fill the table
    interval: 1m
    input_series:
      - {series: 'heartbeat_verdicts_overturned_total{job="heartbeat", instance="n1"}', values: '0+1x10'}
      - {series: 'heartbeat_verdicts_overturned_total{job="heartbeat", instance="n2"}', values: '0+1x10'}
      - {series: 'heartbeat_members_ignored_total{job="heartbeat", instance="n1"}', values: '0+5x10'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="HeartbeatFalseAlarms"}', value: 1}
          - {labels: '{alertname="HeartbeatTableFull"}', value: 1}

  - name: every agent is dead for days, and the job has another name
    interval: 1m
    input_series:
      - {series: 'heartbeat_build_info{job="shop", instance="n1"}', values: '1+0x4 stale'}
      - {series: 'up{job="shop", instance="n1"}', values: '1+0x4 0+0x1600'}
      - {series: 'up{job="node", instance="n1"}', values: '0+0x1604'}
    promql_expr_test:
      - {expr: 'ALERTS', eval_time: 4m}
      - expr: 'count by (alertname, job) (ALERTS{alertstate="firing"})'
        eval_time: 6m
        exp_samples: &down [{labels: '{alertname="HeartbeatAllAgentsDown", job="shop"}', value: 1}]
      - {expr: 'count by (alertname, job) (ALERTS{alertstate="firing"})', eval_time: 26h, exp_samples: *down}

  - name: declared and not happening
    interval: 1m
    input_series:
      - {series: 'heartbeat_problems{job="shop", instance="n1", severity="critical"}', values: '0+0x20'}
      - {series: 'heartbeat_problem{job="shop", instance="n1", code="service_degraded", severity="warning", subject="x"}', values: '1+0x20'}
      - {series: 'heartbeat_problem{job="shop", instance="n1", code="service_unknown", severity="critical", subject="x"}', values: '1+0x20'}
      - {series: 'heartbeat_problem{job="shop", instance="n1", code="task_conflict", severity="warning", subject="x"}', values: '1+0x20'}
      - {series: 'heartbeat_problem{job="shop", instance="n1", code="lead_failing", severity="critical", subject="x"}', values: '1+0x20'}
      - {series: 'heartbeat_problem{job="shop", instance="n1", code="lead_flapping", severity="critical", subject="x"}', values: '1+0x20'}
      - {series: 'heartbeat_problem{job="shop", instance="n1", code="lead_no_standby", severity="warning", subject="x"}', values: '1+0x20'}
      - {series: 'heartbeat_problem{job="shop", instance="n1", code="single_voter", severity="advice", subject="x"}', values: '1+0x20'}
      - {series: 'heartbeat_problem{job="shop", instance="n1", code="rotation_unfinished", severity="advice", subject="x"}', values: '1+0x20'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="HeartbeatServiceDegraded"}', value: 1}
          - {labels: '{alertname="HeartbeatServiceUnknown"}', value: 1}
          - {labels: '{alertname="HeartbeatTaskConflict"}', value: 1}
          - {labels: '{alertname="HeartbeatNoLeader"}', value: 1}
          - {labels: '{alertname="HeartbeatNoFailover"}', value: 2}
          - {labels: '{alertname="HeartbeatRotationUnfinished"}', value: 1}

  - name: every kind of problem
    interval: 1m
    input_series:
      - {series: 'heartbeat_problems{job="heartbeat", instance="n1", severity="critical"}', values: '0+0x20'}
      - {series: 'heartbeat_problems{job="heartbeat", instance="n2", severity="critical"}', values: '0+0x20'}
      - {series: 'heartbeat_problems{job="heartbeat", instance="n3", severity="critical"}', values: '0+0x20'}
      - {series: 'heartbeat_problem{job="heartbeat", instance="n1", code="service_down", severity="critical", subject="db"}', values: '1+0x20'}
      - {series: 'heartbeat_problem{job="heartbeat", instance="n1", code="service_fail_open", severity="critical", subject="web"}', values: '1+0x20'}
      - {series: 'heartbeat_problem{job="heartbeat", instance="n2", code="service_down", severity="critical", subject="db"}', values: '1+0x20'}
      - {series: 'heartbeat_problem{job="heartbeat", instance="n2", code="service_fail_open", severity="critical", subject="web"}', values: '1+0x20'}
      - {series: 'heartbeat_problem{job="heartbeat", instance="n1", code="task_failed", severity="warning", subject="n2"}', values: '1+0x20'}
      - {series: 'heartbeat_problem{job="heartbeat", instance="n1", code="lead_no_leader", severity="critical", subject="vip"}', values: '1+0x20'}
      - {series: 'heartbeat_problem{job="heartbeat", instance="n1", code="voter_no_quorum", severity="critical", subject=""}', values: '1+0x20'}
      - {series: 'heartbeat_problem{job="heartbeat", instance="n1", code="voter_state_lost", severity="warning", subject="n1"}', values: '1+0x20'}
      - {series: 'heartbeat_problem{job="heartbeat", instance="n1", code="job_failed", severity="warning", subject="nightly"}', values: '1+0x20'}
      - {series: 'heartbeat_problem{job="heartbeat", instance="n1", code="job_overdue", severity="warning", subject="nightly"}', values: '1+0x20'}
      - {series: 'heartbeat_problem{job="heartbeat", instance="n1", code="release_backlog", severity="warning", subject=""}', values: '1+0x20'}
      - {series: 'heartbeat_problem{job="heartbeat", instance="n1", code="state_unsaved", severity="warning", subject="board"}', values: '1+0x20'}
      - {series: 'heartbeat_problem{job="heartbeat", instance="n1", code="state_lost", severity="warning", subject="board"}', values: '1+0x20'}
      - {series: 'heartbeat_problem{job="heartbeat", instance="n1", code="link_broken", severity="warning", subject="n2"}', values: '1+0x20'}
      - {series: 'heartbeat_incident_members{job="heartbeat", instance="n1", kind="lossy", group="zone=a", peers="*"}', values: '8+0x20'}
      - {series: 'heartbeat_incident_members{job="heartbeat", instance="n1", kind="failed", group="n9"}', values: '1+0x20'}
      - {series: 'heartbeat_problem{job="heartbeat", instance="n1", code="sessions_full", severity="warning", subject=""}', values: '1+0x20'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 0m
        exp_samples:
          - {labels: '{alertname="HeartbeatJobFailed"}', value: 1}
          - {labels: '{alertname="HeartbeatJobOverdue"}', value: 1}
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="HeartbeatServiceDown"}', value: 1}
          - {labels: '{alertname="HeartbeatServiceFailOpen"}', value: 1}
          - {labels: '{alertname="HeartbeatCheckFailing"}', value: 1}
          - {labels: '{alertname="HeartbeatNoLeader"}', value: 1}
          - {labels: '{alertname="HeartbeatNoQuorum"}', value: 1}
          - {labels: '{alertname="HeartbeatVoterRedundancyLost"}', value: 1}
          - {labels: '{alertname="HeartbeatJobFailed"}', value: 1}
          - {labels: '{alertname="HeartbeatJobOverdue"}', value: 1}
          - {labels: '{alertname="HeartbeatReleaseBacklog"}', value: 1}
          - {labels: '{alertname="HeartbeatStateUnsaved"}', value: 1}
          - {labels: '{alertname="HeartbeatStateLost"}', value: 1}
          - {labels: '{alertname="HeartbeatIncident"}', value: 1}
          - {labels: '{alertname="HeartbeatLinkProblem"}', value: 1}
          - {labels: '{alertname="HeartbeatOtherProblem"}', value: 1}

  - name: a voter reboots, one agent of three loses sight of a service, and there is advice
    interval: 1m
    input_series:
      - {series: 'heartbeat_problems{job="heartbeat", instance="n1", severity="critical"}', values: '0+0x20'}
      - {series: 'heartbeat_problems{job="heartbeat", instance="n2", severity="critical"}', values: '0+0x20'}
      - {series: 'heartbeat_problems{job="heartbeat", instance="n3", severity="critical"}', values: '0+0x20'}
      - {series: 'heartbeat_problem{job="heartbeat", instance="n1", code="voter_unreachable", severity="warning", subject="n2"}', values: '1+0x3 stale'}
      - {series: 'heartbeat_problem{job="heartbeat", instance="n3", code="service_down", severity="critical", subject="web"}', values: '1+0x20'}
      - {series: 'heartbeat_problem{job="heartbeat", instance="n1", code="service_drained", severity="advice", subject="backup"}', values: '1+0x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 3m}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 10m}
