package cli

// glossaryTopic is `heartbeat help words` and docs/reference/glossary.md.
const glossaryTopic = `Membership
  agent          the heartbeat process on a host; to the others it is a member
  seed           the address of any member, used to join the cluster
  view           one node's list of members, each alive, suspect, failed or left
  indirect probe a ping that another member, the relay, sends on a node's behalf
  dissemination  the spreading of joins, suspicions and refutations by gossip
  accusation     a report that a member answered no probe, or that its host
                 refused a packet; the member is suspect from then on
  refutation     an accused member's proof that it lives: a higher incarnation
  incarnation    a counter that a member raises when it refutes an accusation
  witness        a member chosen to probe an accused member itself
  control probe  a witness's probe of other members at the same time; if they
                 are silent too, the witness's result does not count
  testimony      a witness's report that only the accused member was silent
  unreachable    the early signal: a quorum of witnesses and the node's own
                 probe got no answer; it is taken back when the member answers
  verdict        a node's decision that an unreachable member has failed; SWIM
                 calls it confirmation. A testimony is only evidence for it
  withdrawal     a node marking a member unreachable or failed, which stops
                 traffic to it; it is needless if the member could be reached
                 and its host was not frozen
  unverified     a member that a node knows only from a list that may be
                 outdated, and probes at once
  ready          a node that has joined and has the gossiped state, and that
                 its members can reach
  lapsed         a suspicion that ended without a verdict or a refutation
  probation      flap damping: a member that fails again soon after recovering
                 stays failed until nobody has accused it for a while
  roll, round    in a mass failure, the gossiped list of the members that are
                 present, and one period in which it is collected
  isolation check
                 a probe of all members by a node that gets few answers
  condition      a node's opinion of itself: connected, degraded (slow), in a
                 minority, or isolated
  stable view    the members that have been alive for 30 s, and have not left
                 or been removed after a failure
  majority       most of the last stable view; unrelated to the majority of
                 the voters, which leader election needs
  budget         the bound on the packets and sockets of a node's detector
  congested      a node that finds itself or its network overloaded; it
                 lowers its budget and waits longer
  digest         a summary of a view, by which nodes find that they differ
  healing        probing failed members and seeds to end a partition
  readmission    the step by which a member that had stopped counts toward the
                 majority again
  frozen host    a host that is suspended, kernel included, as in a VM snapshot
                 (the simulator's results also call a paused or slow process
                 frozen)
  stalled        a paused process on a host that still accepts connections:
                 the simulator's fault pause. Its fault stall is a slow node
  journal        a node's record of the evidence behind its view
  board, slot    a node's gossiped state, and one entry of it
  announcement   a short text that a node publishes under a key

Service discovery
  instance       one address and port of a service
  serving        listed for traffic by DNS, templates and the API
  synchronized   a node that has joined and received all gossiped state; until
                 then it marks its list of services incomplete
  drain          stop new traffic to an instance or a node that keeps running
  fail-open      with none: all, list the instances that served last if none is healthy
  beat           a TTL check of a service, or a keepalive of a session

Leader election
  lead           a named lease; its holder is the leader
  candidate      a process that waits for a lead
  voter          one of the 1, 3 or 5 nodes that grant leads, using Raft
  term           the fencing token, which grows with every new leader
  fence          a command that stops the previous leader's host from acting
  eligible set   the nodes that may get a lead, such as in-sync replicas
  job, run       a scheduled command, and one execution of it in the cluster
  task           a job, virtual IP, leader, template, hook or releaser that is
                 declared in a file and supervised by heartbeat-tasks

Client sessions
  session        a client's connection to one node, which is its owner
  page           a shard of sessions, which has two or three replicas
  release        the cleanup that is due when a session expires or its host dies
  releaser       your program that performs releases and acknowledges them
  grace          how long a failed host keeps its sessions
  epoch          a number that grows when a client reconnects

Monitoring
  problem        a line of heartbeat status: critical, warning or advice
  incident       one fault between groups of members, from its start to its end
  observer       the node that tests links for an incident; in the command
                 observers, a witness; in the simulator, any node with a view

Simulator
  scenario       a file with a cluster, a timeline of faults and expectations
  seed (of a run)
                 the number that fixes a run's random choices
  engine         what runs a scenario: virtual time, namespaces or containers;
                 in journals and metrics, the memberlist library
  arm            one configuration in a comparison. The arms memberlist and
                 verdicts never heal a split; a node with the setting
                 detector=memberlist or detector=verdicts does
  oracle         the judge that compares each view with what really happened
  false positive a verdict about a member that runs and is reachable; also
                 spelled false alarm
  justified      a verdict about a running member that is cut off
  brief outage   a justified verdict about an outage of at most 5 s
  wrong verdict  a verdict about a member that should have stayed listed: a
                 false positive, or one about a brief outage
`
