# Text for docs/reference/openapi.yaml. After a change: go test ./gossip/httpapi -run TestOpenAPI -update
#
# routes:     the first sentence is the summary.
# parameters: "PATH NAME" takes precedence over "NAME".
# fields:     by Go type, with "*" as the fallback. A field is required unless it has omitempty or its text begins with
#             "Optional."
# examples:   by Go type.

routes:
  GET /v1/members: List members. A member must match all given filters. Send the response's ETag as If-None-Match to get
    304 while the members and `condition` are unchanged; `at`, `rtt_ms` and `accused_by` may still have changed.
  GET /v1/members/{name}: Get one member. An unknown name gives 404 `no-such-member`.
  GET /v1/info: Get this node's status.
  GET /v1/journal: List what the node has recorded about members. The journal is bounded by `journal.size`. A name that
    is neither known nor in the journal gives 404 `no-such-member`.
  GET /v1/history: Get member states for the last hour. With a `data_dir`, the history survives restarts. A client that
    also reads the member list should resume events from the older of the two event IDs; changes that it already has
    then repeat with the same `at`.
  GET /v1/why/{name}: Explain a member's state. The node knows its own probes and the reports that it received, but not
    which other witnesses abstained. A name that is neither known nor in the journal gives 404 `no-such-member`.
    The node probes a member that is not alive, which takes up to 2 s.
  GET /v1/majority: Say whether this node's side of a partition may act.
  GET /v1/partitions: Group members by their view. The node asks each alive or suspect member for its digest, or a
    random sample of 512 in a larger cluster. This takes as long as a probe, or twice that if a member does not respond.
    Digests differ for a second or two after each change. Failed members are not asked, so each side of a partition
    gives its own result. With `sync.digest` off, the response is 409 `no-digest`.
  POST /v1/join: Join a cluster through seeds. Seeds are tried in parallel, and one success is enough. The node skips
    its own address. If all fail, the response is 502 `join-failed`, with the reasons in `failed`.
  POST /v1/leave: Leave gracefully and stop the agent. The node's services are deregistered first. The leave continues
    if the client disconnects. After 504 `timeout` the agent still exits, but other members may declare it failed.
  POST /v1/reload: Reload the configuration. Like SIGHUP, this reads the file again and applies the agent's original
    variables and flags. After 409 `configuration`, nothing has changed.
  POST /v1/force-leave: Mark a failed member as left. The change is gossiped to the whole cluster.
  GET /v1/tags: Get this node's tags.
  PATCH /v1/tags: Change this node's tags. The change is atomic, and the response has all tags.
  GET /v1/keys: List this node's gossip encryption keys. The keys themselves are never returned.
  POST /v1/keys: Install, use or remove a key on this node. To rotate by hand, install the new key on every node, then use
    it on every node, then remove the old one.
  GET /v1/keys/cluster: List the key IDs of all members. The node asks each of them, and waits about two seconds for those
    that do not respond.
  POST /v1/keys/rotate: Rotate the gossip key on all members. It resumes an interrupted rotation. The response is 409
    `rotation` if a member is missing or cannot save its keyring.
  POST /v1/invitations: Open an invitation, with which hosts fetch the gossip key. The response has its code, so the
    request is refused in plain HTTP from another host.
  POST /v1/invitations/redeem: Replace the gossip key with that of an inviting cluster. The response is 409
    `invitation` if the code is refused, or the node has another member or a voter's state.
  GET /v1/events: Stream changes of the node's view. Without `since` or `backlog`, the stream starts with the next
    change. The notices `lost` and `reset`, and changes of the node's condition, pass every filter.
  GET /v1/logs: Stream the agent's log. The stream starts now and has no IDs. The data of each `log` event is one JSON
    log line. A slow subscriber, or a line over 16 kB, causes a `lost` event.
  GET /v1/detector: Get the failure detection settings that this node runs with.
  GET /v1/debug/log: Get the latest log lines. There are up to 1024, each a JSON object.
  GET /v1/debug/goroutine: Get the goroutine profile, in pprof's text format.
  GET /v1/debug/heap: Get the heap profile, in pprof's text format.
  GET /healthz: Check that the process responds.
  GET /readyz: Check that the node has joined. The status is 503 before it has joined, while others cannot reach its
    advertised address, and after it has left. An isolated node stays ready, because a restart would not help.
  GET /metrics: Get Prometheus metrics.
  GET /v1/discovery/prometheus: List targets for Prometheus HTTP service discovery. Failed targets stay listed so that
    alerts about them can fire; members that left are omitted unless `state` selects them.
    The status is 503 until the node has joined, and 404 for
    an unknown service, which makes Prometheus keep its previous list.
  GET /v1/services: Summarize all services.
  GET /v1/services/{name}: List a service's instances. An unknown name gives 404 `no-such-service`.
  GET /check/{name}: Check this node's instance of a service. The status is 200 if it is healthy and 503 otherwise.
  GET /v1/checks: List the last run of each of this node's health checks. The output may contain secrets, so it is
    not gossiped, logged or saved. TTL checks are omitted.
  POST /v1/services: Register or update a service on this node. A service defined in a file gives 409 `service-file`.
  POST /v1/services/{name}/remove: Deregister a service from this node.
  POST /v1/services/{name}/beat: Pass or fail a TTL check. The first request creates the service. It becomes `failing` unless
    the next request arrives within `every`.
  POST /v1/services/{name}/drain: Drain a service on this node.
  POST /v1/services/{name}/undrain: End a service's drain.
  POST /v1/drain: Drain this node. The drain also covers instances that are added later.
  POST /v1/undrain: End all drains on this node.
  GET /v1/announcements: List all members' announcements.
  POST /v1/announcements: Publish a short text to all members. It becomes an event on every node.
  GET /v1/leads: List leads, their leaders and the voters. The node queries the voters, and waits at most a second.
  POST /v1/leads/voters: Bootstrap or reconfigure the Raft voters. The response comes once the change is complete.
  POST /v1/leads/{name}/hold: Campaign for a lead and keep renewing it. When the connection closes, renewals stop and
    the lease expires. To resume, even after an agent restart, send `number`, `term`, `stamp` and `until` from the last
    event.
  POST /v1/leads/{name}/beat: Send a candidate's heartbeat. It renews the `watchdog` of the request to `hold`.
  POST /v1/leads/{name}/fenced: Report that all predecessors are fenced. The voters learn of it with the next renewal.
    A lead that is not held under that number gives 409 `lead-stale-token`.
  POST /v1/leads/{name}/release: Release a lead. Stop the work first. The response comes once the voters have agreed.
  POST /v1/leads/{name}/move: Ask the leader to hand over. The response comes once another node holds the lead.
  POST /v1/leads/{name}/run/start: Record the start of a scheduled job's run, unless a run already covers the invocation.
    Run the job only if `started` is true.
  POST /v1/leads/{name}/run/confirm: Record that the run's command has been executed.
  POST /v1/leads/{name}/run/finish: Record the end of a run.
  POST /v1/leads/{name}/eligible: Replace the eligible set under the leader's fencing token. The voters grant the lead
    only to its members. An old token gives 409 `lead-stale-token`.
  POST /v1/leads/{name}/override: Replace the eligible set of a lead that has no leader. This can lose acknowledged writes.
  POST /v1/leads/{name}/forget: Delete the runs and the eligible set of a lead that has no leader.
  POST /v1/tasks: Tell the cluster about a program's declared tasks. The report is valid for 30 s. A node takes 1024
    tasks, and gossips about 14 kB of them, failing ones first. All members can read the texts.
  GET /lead/{name}: Check whether this node is the leader. The status is 200 if it is and has no predecessor left to
    fence, and 503 otherwise.
  GET /v1/sessions: List this node's sessions. Without `limit`, the response has all of them. A session that stays
    open during a listing appears exactly once.
  POST /v1/sessions: Open or update a session on this node.
  POST /v1/sessions/beat: Send keepalives for many sessions.
  GET /v1/sessions/events: Stream session events. It covers this node's sessions, and those of dead nodes that it
    replicates.
  GET /v1/sessions/{id}/owner: Find a session anywhere in the cluster. The node asks two members. An unknown ID gives
    404 `no-such-session`.
  POST /v1/sessions/{id}/close: Close a session on this node.
  POST /v1/sessions/open: Open or update many sessions on this node. It opens all of them or none.
  POST /v1/sessions/close: Close many sessions on this node.
  GET /v1/sessions/releases: List this node's pending releases.
  POST /v1/sessions/releases/claim: Claim releases that are due. Each is delivered again unless it is acknowledged or
    extended within the lease.
  POST /v1/sessions/releases/ack: Report releases as done, failed or still in progress. It is safe to repeat.
  POST /v1/sessions/releases/retry: Make pending releases due now.
  POST /v1/sessions/releases/discard: Remove pending releases without delivering them.
  GET /v1/status: Get the problems of the whole cluster. The node asks every live member, and waits a few seconds for
    those that do not respond. The HTTP status is 200 even if there are problems, so check `ok`. See monitoring.md.
  GET /v1/links: Get the state of the links between members. The node asks every member for its evidence. The HTTP
    status is 200 even if there are problems, so check `ok`. See diagnose.md.
  POST /v1/links/probe: Test the links between members now. Every member tests up to 32 links by UDP and TCP, which
    takes up to a minute.
  GET /v1/measurements: Get the pauses, loss and round-trip times that each member has measured.

parameters:
  state: Match any of `alive`, `suspect`, `failed`, `left`. Separate them with commas or repeat the parameter.
  name: Pattern for the member's name; `*` matches any text and `?` one character.
  tag: A filter `key=pattern`. If repeated, all must match. `role=*` only requires the key.
  member: Only entries about this member.
  limit: Maximum number of entries to return.
  /v1/sessions limit: Return a page of at most this many sessions, 1 to 10,000.
  after: Only sessions whose IDs sort after this one, byte by byte.
  since: Resume after this event ID. A Last-Event-ID header takes precedence.
  /v1/events since: Resume after this event ID, or start at a time, given in RFC 3339 or as a duration such as `12h`. A
    Last-Event-ID header takes precedence.
  probe: With `false`, the node sends no probe and responds at once, without `present`.
  confirm: With `true`, the node checks a `won` by probes, because its view lags a partition. If too few members answer,
    the result is `pending`.
  follow: With `false`, the stream ends after the latest event, with an event of the kind `end`.
  backlog: Start with up to this many recent events. Cannot be combined with `since`.
  beat: Keepalive interval, from `1s` to `15s` (the default). A shorter one detects a hung agent sooner.
  vitals: Also send `vitals` events when the node's health or round-trip times change, at most this often (`1s` to
    `1m`). They have no ID, and are sent when no other event is waiting. The first has all round-trip times.
  include: Opt-in event kinds, separated by commas; `lead` for leader changes, `unreachable` for changes of that
    field of a member, `link` for link problems, `pause` for
    pauses, `incident` for incidents, or `all`. IDs then have the form `epoch-number.cursor`.
  level: Minimum severity, one of `debug`, `info` (the default), `warn` or `error`. It is independent of `log.level`.
  port: List all members with this port. With `service`, it replaces the instances' ports.
  service: List the instances of this service. Then `name` matches their nodes, `tag` matches their own tags, and
    `state` also takes instance states such as `passing`. If it has both kinds of state, both must match.
  prefer: A tag such as `zone`. While an instance that shares this node's value of it is serving, others are omitted.
  voter: With `true`, the status is also 503 while this node knows no voters, or is one and cannot vote. It needs no quorum.
  serving: With `true`, only instances that get traffic.
  /v1/events state: Match the member's state after the change, as in GET /v1/members. This excludes service events.
  /v1/events name: Pattern for the member's name, or for service events, the name of the instance's node.
  /v1/history for: A shorter period, such as `10m`.
  /v1/services/{name} for: Order the instances by weighted consistent hashing of this key, such as a user name. Every
    node puts the same instance first while it serves. When an instance is removed, only its keys move.

fields:
  "*":
    node: The node that responded.
    condition: The responding node's own condition, one of `connected`, `degraded`, `minority`, `isolated`.
    at: When the response was produced.
    event_id: The latest event reflected in this response. Pass it as `since` to GET /v1/events.
    view_version: Increases with each change of the view, until the node restarts.
    address_problem: Why other members cannot reach this node's advertised address, and how to fix it.
    health_score: Lifeguard's local health multiplier; 0 is best.
    detector: The failure detector, `verdicts` or `memberlist`.
    lease_ms: Lease duration.
    term: The fencing token, which increases with each new leader.
    fail_open: Gets traffic only because no instance is healthy.
    sum: Digest of the members' names, addresses and tags. Nodes with the same view have the same digest.
    held: Number of members covered by the digest.
  Members:
    total: Number of members in all states, before filtering.
    members: The matching members, sorted by name.
  Member:
    name: Unique in the cluster.
    addr: Gossip address; empty if unknown.
    tags: The member's key-value pairs.
    state: One of `alive`, `suspect`, `failed`, `left`.
    incarnation: The counter that the member raises to refute an accusation; 0 if unknown.
    since: When it entered this state, by the responding node's clock.
    first_seen: When the responding node first learned of it.
    forced_out: An operator ran force-leave on it.
    unreachable: It is suspect, and neither the witnesses nor the answering node get an answer from it. This comes
      seconds before `failed`, and ends if it answers again.
    via: A relay, if the member answers through it but not the direct pings of the responding node.
    probation: It has returned, but stays failed because it flaps or answers few pings. It becomes alive after
      `verdict.probation`, or twice that, without an accusation.
    probation_until: When the probation ends, unless the member is suspected again. Absent in events.
    local: It is the responding node.
    accused_by: Accusers and witnesses of a suspect. Events have `by` instead.
    rtt_ms: Round-trip time of the last successful direct probe.
  MemberAnswer:
    member: The requested member.
    about: Present if the member gossips services or other state.
  MemberAbout:
    version: The member's software version; empty if not reported.
    features: Features that older versions lack.
    api: API address, if other hosts may use it. Without a host part, use the member's address.
  ForceLeaveRequest:
    name: The failed member.
    prune: Optional. Also delete it from all views, which works for a member that has left too. Just after a verdict,
      the deletion waits until memberlist also considers it dead.
  ForceLeaveAnswer:
    name: The member.
    pruned: The request's `prune`.
  Info:
    readmission: Present while the node has returned after a stop, and waits for missing members.
    name: The node's name.
    cluster: The cluster's name, which may be empty.
    profile: One of `lan`, `wan`, `local`.
    version: The agent's version.
    bind: Gossip listen address.
    advertise: Gossip address that other members use.
    epoch: Identifies this run of the node. Event IDs start with it.
    started: When the node started.
    uptime_ms: Time since the start.
    seeds: The setting `cluster.seeds`, separated by commas.
    own_seed: All seeds resolved to this node, so it started a new cluster.
    majority: The `result` of GET /v1/majority is `won`.
    ready: As in GET /readyz.
    ready_reason: Why the node is not ready.
    left: The node has left and is about to exit.
    encrypted: Gossip is encrypted.
    keyring: The path of the keyring in use. Absent if there is none.
    data_dir: The path of the data directory. Absent if there is none.
    members: Member counts, including this node.
    pending_broadcasts: Messages queued for gossip.
    features: What this agent supports. `beat` and `vitals` are parameters of GET /v1/events; `history` and `partitions`
      are routes, the latter only with `sync.digest`; `boards`, `services`, `announcements`, `leads` and `sessions` are
      capabilities. The oldest agents omit this field.
    digest: Absent if `sync.digest` is off.
  Counts:
    alive: Members that are alive.
    suspect: Members that are suspect.
    failed: Members that have failed.
    left: Members that have left.
  Detector:
    settings: The values in effect of `detector`, `probe.*`, `suspicion.*` and `verdict.*`, as text by key.
  Majority:
    node: The responding node.
    result: The side may act (`won`), may not (`lost`), or does not know yet (`pending`).
    reason: One of `isolated`, `minority`, `tie`, `readmission`, `suspects` and `unseen`. Absent if the result is `won`.
    pair: The node knows of at most one other member, which has no majority by itself.
  Readmission:
    missing: The members that have failed, or have not been seen since the restart. The member list may lack them.
  Digest:
    last_agreed: When a probed peer last had the same digest.
    last_differed: When a probed peer last had a different digest.
  Partitions:
    agree: All reported digests equal this node's. False if there are other members and none reported one.
    groups: The distinct views, with this node's first, then the most common.
    silent: Members that did not respond.
    no_digest: Members that responded without a digest (plain memberlist, or `sync.digest` off).
    failed: Failed members, which were not asked. Any that are running are across a partition.
    not_asked: Members outside the sample of 512. Their last digest counts if it is less than a minute old.
    unknown: Members outside the sample that have no recent digest.
  PartitionGroup:
    own: This is the responding node's view.
    nodes: Nodes with this view, sorted.
  JoinRequest:
    seeds: 1 to 64 of `host`, `host:port`, `[v6]:port`, `srv:name`. The default port is this node's gossip port, and
      then 7946 if no other node listens there.
  JoinAnswer:
    joined: Addresses that were joined.
    failed: Seeds or addresses that failed.
  SeedFailure:
    seed: The seed as given.
    addr: The address that was tried; empty if the name did not resolve.
    error: Why it failed.
  LeaveAnswer:
    left: The node has left.
  ReloadAnswer:
    taken_over: Changes that were applied, including a new API certificate.
    need_a_restart: Changes that apply at the next start.
    warnings: Files that a reload does not apply, such as a keyring that differs from the keys in use.
  TagsRequest:
    set: Tags to set.
    remove: Keys to remove. A missing key is not an error.
  Tags:
    tags: All tags of this node.
  KeyRequest:
    action: One of `install` (with `key`), `use` or `remove` (with `id`).
    key: 16, 24 or 32 bytes in base64.
    id: ID of an installed key.
  ClusterKeys:
    members: All members but those that were forced to leave, by name.
  MemberKeys:
    name: The member's name.
    keys: Its key IDs, with the primary first. Empty if it did not respond.
    problem: Why a rotation would have to wait for this member.
  InviteRequest:
    uses: How many hosts it admits, up to 10,000. The default is 1.
    for_ms: How long it lasts, from 1 s to 30 days. The default is 15 minutes.
  Invitation:
    id: Its name in the audit log.
    address: The gossip address of its issuer, which alone redeems it.
    code: Its secret.
    uses: How many hosts it admits.
    expires: When it ends, unless its issuer stops first.
  RedeemRequest:
    seeds: As in a join. One of them must be the issuer.
    code: The invitation's code.
  RedeemAnswer:
    restarts: The cluster's name is new to the agent, which starts again. Join once GET /v1/info has another `epoch`.
    epoch: That of the run that has responded.
  RotateRequest:
    force: Do not wait for members that have failed or left.
  Rotation:
    id: The new key.
    resumed: The key is that of an earlier, unfinished rotation.
    retired: The keys that were removed.
    members: How many members use the new key.
    need_keyring: Members that `force` skipped. They cannot rejoin without a copy of another node's keyring.
  Keys:
    id: After a change, the key that it affected.
    keys: Installed keys, with the primary first.
  Key:
    id: The first 8 bytes of the key's SHA-256, in hex.
    bits: 128, 192 or 256.
    primary: This key encrypts. All keys decrypt.
  AnnouncementRequest:
    key: Up to 64 bytes. It replaces this node's earlier announcement with that key. A node can have 16.
    text: Up to 512 bytes. An empty text withdraws the announcement.
  Announcements:
    announcements: Announcements of all members, newest last.
  Announcement:
    node: The member that published it.
    key: Its key on that member.
    text: The announced text.
    at: When it was published, by that member's clock.
  ServiceRegistration:
    name: 1 to 63 letters, digits, dashes and underscores.
    id: Identifies the instance on this node. The default is the name.
    protocol: Either `tcp` (the default) or `udp`.
    min_healthy: How many healthy instances the service needs in the whole cluster; 0 selects the default.
    remove_after: Deregister the instance after it has failed or waited for its first beat for this duration. The default is never.
    address: An IP address or a host name. The default is the node's address.
    port: The service's port. The default is none.
    weight: Share of the traffic, 0 to 255. The default is 100, and 0 means no traffic.
    tags: A map, or a list of `KEY` and `KEY=VALUE`. All members can read them.
    checks: Up to 16 health checks. They may only target localhost, this host's IP addresses and `services.networks`.
    pass: Consecutive successes needed to become healthy. The default is 2.
    fail: Consecutive failures needed to become unhealthy. The default is 3.
    none: What to list when no instance is healthy; `empty` (the default) lists none, and `all` fails open.
  ServiceCheck:
    http: URL that must return an accepted status.
    grpc: A gRPC health endpoint, as `HOST:PORT` or `HOST:PORT/SERVICE`.
    ttl: The longest time between two beats.
    method: One of `GET` (the default), `HEAD`, `OPTIONS` and `POST`.
    headers: Request headers for `http` and `grpc`.
    status: Accepted status codes. The default is 2xx.
    tls: Use TLS for `grpc`.
    tls_verify: Verify the server's certificate.
    tls_server_name: The name to request and verify.
    tcp: Host and port that must accept a connection.
    every: Check interval. The default is `2s`.
    timeout: Check timeout. The default is `1s`.
    tls_allow_expired: Accept a certificate that has expired or is not valid yet.
  CheckResults:
    checks: The checks that have run, by instance.
  CheckResult:
    service: The name of the service.
    id: The ID of the instance.
    check: The kind of the check, or the name of its program.
    at: When the run ended.
    result: What other nodes can learn, such as `exit 1`.
    output: The last 4 KiB of a program's output, or the text of an error.
  ServiceNames:
    services: The IDs of the affected instances.
  BeatRequest:
    every: The TTL, `1s` to `9600h`. Required in the first request, unless the instance declares a `ttl` check.
    fail: Fail the check until the next beat.
    message: The reason for `fail`.
    clear: Remove a TTL check that a beat added, and keep the instance.
    tags: Replaces the service's tags.
  DrainRequest:
    for: End the drain automatically after this duration, `1s` to `9600h`.
    wait: Respond after all live members have acknowledged the drain (at most 10 s), plus `dns.ttl`.
    message: A reason for operators. The first 120 bytes are gossiped.
  DrainAnswer:
    services: The IDs of the drained instances.
    node_drain: The drain also covers instances that are added later.
    unreachable: Failed members, which were not waited for. Behind a partition they may still send traffic.
    dns_ttl_ms: The agent's `dns.ttl`.
    dns_waited_ms: Time spent waiting for DNS caches after the acknowledgments, at most 10 s.
    until: When the drain ends.
    silent: Members that did not acknowledge in time, and may still send traffic.
    waited_ms: Time spent waiting for acknowledgments.
  Journal:
    entries: Oldest first.
  JournalEntry:
    at: When the node recorded it.
    member: The member that it is about.
    kind: See "Journal entries" in api.md.
    incarnation: The incarnation known or claimed at the time; 0 if unknown.
    by: The member that reported it; empty for memberlist and local rules.
    via: How it was learned, one of `inbound`, `outbound`, `engine` (memberlist), `operator`, `memory`, `rule`.
    note: A human-readable description, which may be empty.
  History:
    since: The history is complete from this time. It is later than requested if the agent was not running, or there
      were more than 16384 changes.
    conditions: The node's own conditions as [time, condition] pairs, oldest first.
    members: Each member's [time, state] pairs, from `since` or from when it was first seen. The state `unknown` means
      that it was no longer listed or the agent was down. After a crash, `unknown` can begin up to a minute early.
  Present:
    at: When the probe ended. Its result is reused for 2 s.
    result: One of `answers`, `answers_tcp`, `relayed`, `only_sends`, `replaced`, `stalled`, `stopped` and `silent`.
    finding: What was found, for people.
    advice: What to do, for people.
  Why:
    present: The result of a probe for this request. Absent if the member is alive, or the node could not probe it.
    name: The member being explained.
    member: Absent if only the journal knows the member.
    journal_since: Start of the journal about this member. Earlier events are not included.
    story: A human-readable explanation, one statement per line. The first gives the state and its cause.
    steps: The member's latest episode, oldest first. Absent if there is none.
    case: The latest accusation and its outcome, if any.
    rules: How an accusation would be judged now. Absent if `member` is.
    evidence: Journal entries about the member, oldest first.
  Step:
    at: When this node learned of it.
    kind: The kind of the journal entry that dates the step.
    text: What happened, for people.
  Case:
    incarnation: The accused incarnation.
    began: Time of the first accusation or testimony.
    ended: When the case was decided.
    took_ms: Time from `began` to `ended`.
    outcome: Kind of the journal entry that ended it, such as `verdict`, `failed` (memberlist alone) or `refuted`.
    accusers: Members whose probes of it failed.
    testimonies: Witnesses that confirmed the failure.
    abstentions: This node's probes whose control probes failed too.
    answers: This node's probes that the member answered.
    hearers: Members that received its packets after the accusation. It may only be slow, so the verdict waits for
      memberlist's timeout.
    heard_before: When this node last recorded that a packet had arrived somewhere shortly before the accusation; that
      entry's note gives the interval. The verdict waits for `verdict.silence`.
    held_back: Since when memberlist's failure report has been held back.
  Statement:
    by: The member that reported it.
    at: When this node learned of it.
    after_ms: Time since the case began.
    late: It arrived after the case had ended.
  Rules:
    witnesses: Members that would probe it, most certain first. Empty if memberlist decides alone or the incarnation is
      unknown.
    quorum: Number of witnesses that must confirm; 0 if memberlist decides alone.
    patience_ms: Minimum time from the first accusation to a verdict. If the host refuses packets, `verdict.restart`
      applies.
    stall_ms: An earlier silence of this member that has extended `patience_ms`.
    majority: The responding node is not in a minority, so it may reach a verdict.
  Event:
    id: Pass it as `since` or Last-Event-ID to resume.
    kind: One of `joined`, `updated`, `suspected`, `refuted`, `lapsed`, `failed`, `left`, `removed`, `condition`,
      `conflict`, `merged`, `announcement`, `service`, an opt-in kind, or the notices `lost` and `reset`. In `merged`,
      the member belonged to another cluster.
    at: When the node saw the change.
    member: The member after the change. Absent for `condition` and notices.
    before: The member's previous state; absent for a new member.
    by: Accusers or witnesses.
    reason: A human-readable description, which may be reworded in any release.
    cause: Why the member failed (`quorum`, `mass_failure`, `suspicion_timeout`, `cut_off`, `unreliable`, `record`) or is alive again
      (`probation_passed`). Absent for other changes, and in events stored by 0.3.0.
    cause_args: '`evidence` (`silent`, `refused` or `stalled`) for `quorum`, `mass_failure` and `suspicion_timeout`; `duration` for
      `probation_passed`.'
    condition: The node's own condition after the change. Always present for `condition`.
    condition_before: The previous condition, for `condition`.
    service: The instance, for `service`. A change of only a check's output is not an event.
    announcement: The announcement, for `announcement`.
    lost: Number of missed events, for `lost`.
    node: The member that an opt-in event is about.
    fields: Details of an opt-in event.
  Vitals:
    kind: Always `vitals`.
    rtt_ms: Round-trip times by member that are new, or have changed by more than 25% and 0.5 ms. Null removes one. An
      event has at most 1000, and the rest follow in the next. The filters `state` and `name` apply.
  LogLine:
    line: Only in the Go client. On the wire, the log line is the event's whole data.
    lost: Number of missed lines, in a `lost` event.
  ServicesView:
    frozen_since: Since when the node has been in a minority or isolated, and relies on its own connections to
      instances. Null otherwise.
    incomplete: The node has just joined and may be missing instances. Do not pass this list to a load balancer yet.
  ServicesAnswer:
    services: One summary per service.
  ServiceSummary:
    name: The service's name.
    total: Number of instances.
    serving: Number of instances that get traffic.
    warning: Number of serving instances in the `warning` state.
    on: Nodes whose instances get traffic.
    not_serving: The other instances.
  ServiceAnswer:
    name: The service's name.
    instances: The matching instances, sorted by node unless `for` is given.
  ServiceInstance:
    node: The node that runs it.
    id: Identifies the instance on its node. It defaults to the service's name.
    host: The host part of `addr`, if that is a host name.
    protocol: Is `udp` for a UDP service, and absent for TCP.
    addr: Host and port; empty for a service without a port.
    state: One of `starting`, `passing`, `warning`, `failing`, `draining`, as its node reports; or `lost` or `unwatched`
      if that node is gone.
    since: When it entered this state, by its node's clock. For `lost` and `unwatched`, by the responding node's.
    serving: It gets traffic.
    weight: Share of the traffic, 0 to 255.
    tags: The instance's key-value pairs.
    reason: Why it is in this state.
    until: When its drain ends or its TTL check expires.
  ServiceEvent:
    name: The service's name.
    before: The previous state; absent for a new instance.
    served: It got traffic before the change.
    gone: The instance no longer exists.
  ServiceCheckAnswer:
    name: The service's name.
    serving: This node's instance is healthy. Fail-open does not count.
    state: The instance's state, or `unknown` if there is none.
  TargetGroup:
    targets: One host and port.
    labels: Has `__meta_heartbeat_node`, `__meta_heartbeat_state`, `__meta_heartbeat_tag_KEY`, and for instances
      `__meta_heartbeat_service`, `__meta_heartbeat_service_id` and `__meta_heartbeat_service_protocol`.
      Invalid characters in tag keys become underscores. If keys then collide, the one that
      needed no change wins, or else the first in sort order. A tag without a value also sets
      `__meta_heartbeat_tagpresent_KEY` to `true`.
  LeadsAnswer:
    leads: Every lead that has been held or has a candidate.
    voters: Empty until the voters are bootstrapped.
    previous_lease_ms: The lease of earlier voters that new ones wait out. Absent after their first grant.
  Lead:
    name: The lead's name.
    holder: The leader; empty if there is none or no majority of the voters responds.
    since: When it became leader; null if `holder` is empty.
    waiting: The first 16 candidates, by name.
    cause: Why there is no leader, one of `no_quorum`, `expiring`, `not_eligible`, `no_candidate`, `full`. Absent if
      there is a leader or none is expected.
    reason: The cause in words, and what to do.
    run: The last run if the lead is a scheduled job; otherwise null.
    eligible: The only nodes that may lead; empty if the lead has no eligible set.
    position: The text that the leader stored with the eligible set; absent if there is none.
    hosts: The hosts that have declared the lead, as a task or with `lead run`.
    schedule: The schedule of a declared job.
    missed: The scheduled time whose run has not started, if a declared job is overdue.
  TaskReport:
    source: Identifies the program, in up to 256 bytes. A report replaces the previous one of its source.
    tasks: All tasks of the source. An empty list withdraws them.
    stopped: The program is exiting on request.
  ReportedTask:
    name: The task's name, which is also that of its lead, if it has one.
    kind: One of `virtual IP`, `leader`, `job`, `template`, `hook`, `releaser`, and `runner` for the task runner itself.
    addresses: Of a virtual IP, without prefix lengths. The first 4 are compared with other hosts.
    schedule: Of a job. Hosts compare it as text, unless they have `run_times` for the same year.
    due: The job's earliest scheduled time for which the program knows of no run.
    grace: How long after `due` the job is overdue, unless a run has started.
    run_times: A year, a colon, and a hash of the times at which the schedule runs the job in that year.
    host_zone: The time zone of the host, if the schedule names none.
    own_limit: The job is overdue by the limit of its last run, if it has had one, and not by `due`.
    blocked: Why the task waits, in up to 160 bytes. That alone is no problem.
    failure: Why its work fails, in up to 160 bytes.
    unknown_service: A service that the task names and that does not exist.
  TaskStatus:
    name: The task's name.
    kind: One of `virtual IP`, `leader`, `job` and `template`.
    served: The lead has a working leader, the job is not overdue and its last run has not failed, or the template is
      current on every host that runs it.
    hosts: The hosts that have declared it.
  TaskHost:
    node: The member's name.
    reason: Why it is not a candidate, or cannot do the work. Absent if it can.
  UnhealthyInstances:
    instances: The first 8, by node.
  UnhealthyInstance:
    node: The instance's node.
    state: As in GET /v1/services/{name}.
    reason: Why it is in that state.
  LeadRun:
    overdue_ms: The time from this run's start within which the next should start, as this run was given it.
    started_by: The API client that started the run, named as in the audit log; absent if that is unknown.
    id: The run's name; empty if it has none. For an earlier named run, only `id` and `state` are known.
    node: The node that ran it.
    term: The fencing token under which it started.
    attempt: Counts from 1.
    state: One of `running`, `succeeded`, `failed`, `interrupted` and `canceled` (the command was never executed).
    confirmed: The node has reported that the command was executed. A run is recorded before that.
    started: On the Raft leader's clock.
    ended: Null unless the node has reported the end.
    exit_code: Null unless it succeeded or failed.
    overdue: The next run should have started by now.
  StartRunRequest:
    term: The leader's fencing token. With 0 nothing is written, and the response only has the covering run.
    run: Names the run, in up to 128 bytes. The voters never repeat a name of the same lead. An RFC 3339 time is
      refused before that time (409 `lead-run-too-early`), and when it is older than all remembered times (410
      `lead-run-too-old`).
    keep: An unnamed run covers all invocations that began until this long after its end.
    age: How long ago this invocation began.
    attempt: Attempt n+1 repeats attempt n if that failed or was interrupted. The default is 1.
    overdue: Report a problem if the next run does not start within this time.
  ConfirmRunRequest:
    term: From the started run.
    attempt: From the started run.
  FinishRunRequest:
    term: From the started run. It is accepted after the lease was lost, unless a later run has started.
    attempt: From the started run.
    exit_code: 0 is success.
    interrupted: The caller stopped the command.
    canceled: The command was never executed. This also withdraws a start whose outcome is unknown.
  RunAnswer:
    started: The caller of `run/start` must execute the command now.
    run: The run that covers the invocation; null if there is none.
  EligibleRequest:
    position: Describes the data that all these nodes have, in up to 64 bytes. The voters only store it, so that the
      next leader can detect that its copy was replaced or restored from a backup.
    nodes: The 1 to 16 nodes that hold every acknowledged write.
  OverrideRequest:
    nodes: The 1 to 16 nodes that may lead.
  Status:
    headline: The incidents in one line. Absent unless links are faulty or members have failed.
    incidents: Faults between groups, then groups of failed members, then what is still unknown.
    cluster: The cluster's name; empty if it has none.
    ok: All live members have reported, and every problem is only advice.
    summary: One line for people.
    problems: Sorted by severity, worst first.
    members: Number of members in each state.
    reporting: Number of members whose reports are included.
    services: All services, sorted by name.
    leads: As in GET /v1/leads.
    voters: As in GET /v1/leads.
    tasks: The declared leads, virtual IPs, jobs and templates, sorted by name.
    sessions: Open sessions on the reporting members.
    pending_releases: Ended sessions that no releaser has acknowledged, on the reporting members.
  Incident:
    kind: One of `broken`, `one-way`, `udp-blocked`, `tcp-blocked`, `large-lost`, `lossy`, `slow`, `failed`, `unknown`.
    from: One group of a link fault, the failed members, or the members whose group is unknown.
    to: The other group of a link fault. The groups may overlap.
    directed: Only packets from `from` to `to` are affected.
    relays: The members that reach both groups.
    measured: Number of links between the groups that were tested.
    message: The incident in words.
    scattered: The members in `from` failed at different times, so no single cut explains them.
  Links:
    headline: The incidents in one line. Absent unless links are faulty or members have failed.
    incidents: Faults between groups, then groups of failed members, then what is still unknown.
    probed: The members tested their links for this request.
    ok: No link has a problem, and nothing is unknown.
    summary: One line for people.
    members: All members that have not left, sorted by name.
    problems: Sorted worst first.
    unknown: Members whose links are not completely known, by reason.
    measured: Number of pairs of members for which there is evidence.
    oldest_ms: Age of the oldest evidence.
    pairs: The matrix. With more than 64 members, it has only the entries that are not `ok`, and at most 4096.
    pairs_omitted: Number of entries left out of `pairs`.
  LinkProblem:
    state: One of `broken`, `one-way`, `udp-blocked`, `tcp-blocked`, `large-lost`, `lossy`, `slow`.
    from: One side, for people. It is a list of names, a tag as `key=value`, or `*` for the other members.
    to: The other side, in the same form.
    from_members: The members on the `from` side that have the problem.
    to_members: The members on the `to` side that have the problem.
    directed: Only packets from `from` to `to` are affected.
    pairs: Number of pairs of members that have the problem.
    measured: The same. A pair that is found healthy is in no problem.
    loss: Mean share of round trips lost, from 0 to 1.
    rtt_ms: Median round-trip time; 0 if no round trip succeeded.
    since: When a test first found the problem.
    checked: When a test last found it.
    message: The problem in words.
  LinkUnknown:
    reason: One of `stopped`, `unreachable`, `no_report`, `unmeasured`, `unfinished`, `inconclusive`.
    members: The members concerned.
    message: The reason in words.
  LinkPair:
    from: The sending member.
    to: The receiving member.
    state: "`ok`, `no-answer`, or the state of a problem. Both directions agree unless only one is known to fail."
    loss: Share of round trips lost, from 0 to 1.
    rtt_ms: Round-trip time; 0 if no round trip succeeded.
    age_ms: Age of the evidence.
  Measurements:
    members: The members that reported, sorted by name. Times are by the responding node's clock.
    unknown: The members that did not report.
  MemberMeasurements:
    name: The member's name.
    since: When its process began to measure.
    probes: Direct UDP probes of members that were not suspected. All counts are halved when this reaches 65536.
    lost: Probes without a direct answer. Links that are known to be broken are left out.
    rtt_p50_ms: Median round-trip time, accurate to 9%; 0 without samples.
    rtt_p90_ms: The 90th percentile.
    rtt_p99_ms: The 99th percentile.
    pauses: The 32 longest pauses, oldest first.
    pause_count: Number of all pauses.
  Pause:
    at: When the pause began.
    duration_ms: Its length, which can be too long by one gossip interval.
  StatusProblem:
    code: Identifies the kind of problem. Later releases add codes.
    severity: One of `critical`, `warning`, `unknown`, `advice`.
    subject: The affected member, service, lead or file.
    args: Details, which depend on the code.
    nodes: The members that have or report the problem.
    message: The problem in words.
    command: The shell command to run next.
    run_on: The member on which to run the command; absent if any will do.
  ServiceStatus:
    name: The service's name.
    total: Number of instances. Those of members that have left count only while they are healthy.
    healthy: Instances that are healthy and get traffic.
    draining: Instances that are drained.
    unhealthy: The other instances; absent if there are none.
  Voter:
    name: The member's name.
    answers: It responded to this query.
    leads: It is the Raft leader.
    reason: Why it cannot vote, and how to fix that.
  VotersRequest:
    names: The 1, 3 or 5 voters.
    new: Bootstrap a new group. Rejected while an earlier group may still be able to decide.
    gone: With `new`, former voters that will never return.
    lease: With `new`, the lease duration, `3s` to `10m`.
    previous_lease: With `new`, the longest lease that earlier voters granted, `1s` to `10m`. The new voters wait out
      this or the longest that a member remembers. With `gone`, if no member remembers any, the default is `10m`.
  HoldRequest:
    wait: Give other candidates a head start of this duration.
    apart: An anti-affinity group. A node that holds one of its leads waits one more lease before taking another.
    number: From the last event, to resume. Without `term`, a new random number for the first attempt, in hexadecimal.
      Release it when you stop waiting, so that a grant at that moment does not block the others for a lease.
    term: From the last event, to resume.
    stamp: From the last event, to resume.
    until: From the last event, to resume.
    lease: This candidate's lease, `1s` to `10m`. The default is the cluster's.
    priority: 0 to 255. The highest gets a free lead first.
    preempt: After waiting this long without a break, ask a leader of lower priority to hand over; `1s` to `1h`.
    eligible: Wait while the lead has no eligible set. An existing set binds every candidate.
    watchdog: Acquire or renew the lead only within this time after the last request to `beat`; `1s` to `1h`.
    fence: The client fences its predecessors. Until it reports that, the node does not count as the leader, and a
      successor inherits the nodes to fence.
  LeadEvent:
    state: Also the event's name. One of `waiting`, `held`, `renewed`, `asked` (stop, then release) and `lost` (stop
      immediately).
    name: The lead's name.
    holder: The leader, as far as this node knows.
    number: Identifies this attempt to hold the lead.
    stamp: When this renewal was requested, in nanoseconds of CLOCK_BOOTTIME on the agent's host.
    until: When the lease ends without another renewal, on the same clock.
    clock: Identifies the boot that this clock counts from. A client on another host cannot use the clock.
    left_ms: Remaining lease time when the event was sent.
    reason: A human-readable description.
    to: With `asked`, the requested successor.
    cause: With `waiting`, one of `no_voters`, `no_quorum`, `held`, `expiring`, `not_eligible` and `full`.
    previous: With `held` and `renewed`, the previous leader, if the voters know one. It can be this node.
    released: The previous leader stopped its work and released the lead, so it needs no fencing.
    unfenced: No previous leader is known, and the last holder released the lead before its fence succeeded. Fencing is
      still due, but not of that holder.
    backlog: Present if leaders before `previous` must be fenced too.
    fencing: The agent waits for a request to `fenced`. It does so again after a resume.
  FenceBacklog:
    nodes: Up to 16 names, oldest first. An additional empty name stands for leaders that are unknown.
  FencedRequest:
    number: From the hold stream.
  ReleaseRequest:
    number: From the hold stream.
    failed: The work has failed, so the failover counts toward `lead_flapping`. Needs the feature `tasks`.
    unfenced: The previous leader could not be fenced. The next leader inherits `previous` and `released`.
    done: The work is complete, so the missing leader is not reported as a problem.
    to: The requested successor.
  MoveRequest:
    to: The successor. The default is any candidate.
  LeadCheckAnswer:
    name: The lead's name.
    held: This node is the leader.
  SessionRequest:
    id: 1 to 128 bytes. A client keeps its ID when it reconnects to another node.
    ttl_ms: The session expires after this long without a keepalive; 1 s to 30 days.
    idle_ms: It becomes idle after this long without activity. The default is never.
    note: Up to 256 bytes for the release program.
  Session:
    id: The session's ID.
    node: The node that owns it.
    epoch: When the session was last opened, in Unix milliseconds. It increases with each open.
    note: The note given when it was opened.
    opened: When it was opened.
    ttl_ms: Its TTL.
    left_ms: Time until expiry. Only the owner reports it.
    idle_since: When it became idle. Only the owner reports it.
    last_beat: Time of the last keepalive. Only the owner reports it.
  SessionsAnswer:
    sessions: Sorted by ID.
    next: Set if `limit` has cut the list short. Pass it as `after` to get the next page.
  SessionBeats:
    ids: Sessions to keep alive.
    active: Those whose clients were active.
  SessionRenewal:
    unknown: IDs to open again. They are not open on this node, or need a new epoch.
    reopen: Always absent.
    unconfirmed: The node has renewed the sessions, but has no majority, so the other members may have released them.
  SessionsUnknown:
    unknown: IDs that are not open on this node.
  SessionBatch:
    sessions: The sessions to open or update.
  SessionEpochs:
    epochs: The sessions' epochs, in the order of the request.
  SessionIDs:
    ids: Sessions to close.
  PendingRelease:
    event_id: Names the release in every attempt and on every node. It is not a position in the event stream.
    kind: Either `expired` or `lost` (with its node).
    at: When the session ended.
    yours: Always true, as in the session's event.
    id: The session's ID.
    node: The node that had the session.
    epoch: The session's epoch.
    note: The session's note.
    attempts: Claims since the agent started.
    last_error: Why the last attempt failed.
    claimed: In a list, a releaser is working on it.
    retry_at: In a list, when its backoff ends.
  PendingReleases:
    pending: Number of pending releases, including those not listed.
    releases: Oldest first. `limit` is 1,000 by default and at most 100,000.
  ReleaseClaim:
    max: Claim at most this many; 1 (the default) to 10,000.
    lease_ms: How long they stay claimed; 1 s to 24 h, by default 1 min.
    wait_ms: How long to wait if none is due; up to 10 s.
  ClaimedReleases:
    releases: Empty if none became due.
  ReleaseKey:
    id: The session's ID.
    epoch: The session's epoch.
  FailedRelease:
    id: The session's ID.
    epoch: The session's epoch.
    error: The reason, for operators. The first 256 bytes are kept.
  ReleaseOutcome:
    done: Releases to remove from the queue.
    failed: Releases to retry after a backoff.
    extend: Releases that are still in progress.
    lease_ms: How much longer those stay claimed; 1 s to 24 h, by default 1 min.
  ReleasesUnknown:
    unknown: Releases that are not pending on this node, usually because they were acknowledged before.
  ReleaseSelection:
    ids: Select the releases of these sessions.
    all: Select all of this node's releases instead.
  ReleasesChanged:
    count: Number of releases selected.
    unknown: IDs without a pending release.
  SessionEvent:
    event_id: Pass it as `since` or Last-Event-ID to resume.
    kind: One of `opened`, `idle`, `active`, `expired`, `closed`, `lost` (its node was unreachable), `moved` (opened elsewhere),
      or `events_lost` (the stream has a gap).
    at: When it happened.
    yours: The session has ended, and this node's consumer must release its resources.
    id: The session's ID.
    node: The session's node.
    epoch: The session's epoch.
    note: The session's note.
    lost: For `events_lost`, the number of missed events if known.
  Health:
    status: Always `ok`.
  Readiness:
    ready: The node takes part in the cluster.
    reason: Why it is not ready. Only callers with a role see each seed's error.
  Problem:
    type: A stable identifier. See "Errors" in api.md.
    title: A short description of the type.
    status: The HTTP status code.
    detail: What went wrong in this request.
    hint: What to do next.
    failed: After a failed join, the error for each seed.

examples:
  ForceLeaveRequest: {"name": "n4", "prune": true}
  JoinRequest: {"seeds": ["10.0.0.2", "node3.example:7946", "[fd00::4]:7946"]}
  TagsRequest: {"set": {"role": "web"}, "remove": ["zone"]}
  KeyRequest: {"action": "use", "id": "fc2e2c73072bfa2b"}
  AnnouncementRequest: {"key": "deploy", "text": "v2.5"}
  ServiceRegistration: {"name": "web", "port": 8080, "checks": [{"http": "http://127.0.0.1:8080/healthz"}]}
  BeatRequest: {"every": "25h", "tags": {"size": "3 GB"}}
  DrainRequest: {"for": "10m", "wait": true, "message": "deploy of 2.5"}
  VotersRequest: {"names": ["n1", "n2", "n3"], "new": true, "gone": ["n4"], "lease": "10s"}
  HoldRequest: {"wait": "5s", "apart": "primaries"}
  ReleaseRequest: {"number": "9f3c1a", "to": "n2"}
  MoveRequest: {"to": "n2"}
  TaskReport: {"source": "mailer", "tasks": [{"name": "mailer", "kind": "leader", "blocked": "the queue is paused"}]}
  StartRunRequest: {"term": 1798201796, "run": "2026-12-25"}
  ConfirmRunRequest: {"term": 1798201796}
  FinishRunRequest: {"term": 1798201796, "exit_code": 1}
  EligibleRequest: {"term": 1798201796, "nodes": ["n1", "n2"]}
  OverrideRequest: {"nodes": ["n2"]}
  SessionRequest: {"id": "user-42", "ttl_ms": 30000, "idle_ms": 300000, "note": "room 7"}
  SessionBatch: {"sessions": [{"id": "user-42", "ttl_ms": 30000}, {"id": "user-43", "ttl_ms": 30000}]}
  SessionIDs: {"ids": ["user-42", "user-43"]}
  ReleaseClaim: {"max": 100, "lease_ms": 30000, "wait_ms": 10000}
  ReleaseOutcome: {"done": [{"id": "user-42", "epoch": 1772359200000}]}
  ReleaseSelection: {"ids": ["user-42"]}
  SessionBeats: {"ids": ["user-42", "user-43"], "active": ["user-42"]}
