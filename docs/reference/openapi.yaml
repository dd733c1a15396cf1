# Generated from the route tables by: go test ./gossip/httpapi -run TestOpenAPI -update
openapi: 3.0.3
info:
  description: See api.md for concepts.
  title: heartbeat agent API
  version: '1'
servers:
- url: http://127.0.0.1:7980
security:
- token: []
- {}
paths:
  /check/{name}:
    get:
      description: The status is 200 if it is healthy and 503 otherwise.
      operationId: getCheckByName
      parameters:
      - in: path
        name: name
        required: true
        schema:
          type: string
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ServiceCheckAnswer'
          description: Success.
        '503':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ServiceCheckAnswer'
          description: The check failed.
        default:
          $ref: '#/components/responses/Problem'
      security: []
      summary: Check this node's instance of a service
      tags:
      - services
  /healthz:
    get:
      operationId: getHealthz
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Health'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      security: []
      summary: Check that the process responds
      tags:
      - membership
  /lead/{name}:
    get:
      description: The status is 200 if it is and has no predecessor left to fence, and 503 otherwise.
      operationId: getLeadByName
      parameters:
      - in: path
        name: name
        required: true
        schema:
          type: string
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/LeadCheckAnswer'
          description: Success.
        '503':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/LeadCheckAnswer'
          description: The check failed.
        default:
          $ref: '#/components/responses/Problem'
      security: []
      summary: Check whether this node is the leader
      tags:
      - leads
  /metrics:
    get:
      operationId: getMetrics
      responses:
        '200':
          content:
            text/plain:
              schema:
                type: string
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Get Prometheus metrics
      tags:
      - membership
      x-role: read
  /readyz:
    get:
      description: The status is 503 before it has joined, while others cannot reach its advertised address, and
        after it has left. An isolated node stays ready, because a restart would not help.
      operationId: getReadyz
      parameters:
      - description: With `true`, the status is also 503 while this node knows no voters, or is one and cannot vote.
          It needs no quorum.
        in: query
        name: voter
        schema:
          type: string
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Readiness'
          description: Success.
        '503':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Readiness'
          description: The check failed.
        default:
          $ref: '#/components/responses/Problem'
      security: []
      summary: Check that the node has joined
      tags:
      - membership
  /v1/announcements:
    get:
      operationId: getAnnouncements
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Announcements'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: List all members' announcements
      tags:
      - announcements
      x-role: read
    post:
      description: It becomes an event on every node.
      operationId: postAnnouncements
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/AnnouncementRequest'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Announcements'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Publish a short text to all members
      tags:
      - announcements
      x-role: app
  /v1/checks:
    get:
      description: The output may contain secrets, so it is not gossiped, logged or saved. TTL checks are omitted.
      operationId: getChecks
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/CheckResults'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: List the last run of each of this node's health checks
      tags:
      - services
      x-role: admin
  /v1/debug/goroutine:
    get:
      operationId: getDebugGoroutine
      responses:
        '200':
          content:
            text/plain:
              schema:
                type: string
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Get the goroutine profile, in pprof's text format
      tags:
      - membership
      x-role: admin
  /v1/debug/heap:
    get:
      operationId: getDebugHeap
      responses:
        '200':
          content:
            text/plain:
              schema:
                type: string
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Get the heap profile, in pprof's text format
      tags:
      - membership
      x-role: admin
  /v1/debug/log:
    get:
      description: There are up to 1024, each a JSON object.
      operationId: getDebugLog
      responses:
        '200':
          content:
            text/plain:
              schema:
                type: string
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Get the latest log lines
      tags:
      - membership
      x-role: admin
  /v1/detector:
    get:
      operationId: getDetector
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Detector'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Get the failure detection settings that this node runs with
      tags:
      - membership
      x-role: read
  /v1/discovery/prometheus:
    get:
      description: Failed targets stay listed so that alerts about them can fire; members that left are omitted
        unless `state` selects them. The status is 503 until the node has joined, and 404 for an unknown service,
        which makes Prometheus keep its previous list.
      operationId: getDiscoveryPrometheus
      parameters:
      - description: List all members with this port. With `service`, it replaces the instances' ports.
        in: query
        name: port
        schema:
          type: string
      - description: List the instances of this service. Then `name` matches their nodes, `tag` matches their own
          tags, and `state` also takes instance states such as `passing`. If it has both kinds of state, both must
          match.
        in: query
        name: service
        schema:
          type: string
      - description: Match any of `alive`, `suspect`, `failed`, `left`. Separate them with commas or repeat the
          parameter.
        in: query
        name: state
        schema:
          type: string
      - description: Pattern for the member's name; `*` matches any text and `?` one character.
        in: query
        name: name
        schema:
          type: string
      - description: A filter `key=pattern`. If repeated, all must match. `role=*` only requires the key.
        in: query
        name: tag
        schema:
          items:
            type: string
          type: array
      responses:
        '200':
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/TargetGroup'
                type: array
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: List targets for Prometheus HTTP service discovery
      tags:
      - membership
      x-role: read
  /v1/drain:
    post:
      description: The drain also covers instances that are added later.
      operationId: postDrain
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/DrainRequest'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/DrainAnswer'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Drain this node
      tags:
      - services
      x-role: admin
  /v1/events:
    get:
      description: Without `since` or `backlog`, the stream starts with the next change. The notices `lost` and
        `reset`, and changes of the node's condition, pass every filter.
      operationId: getEvents
      parameters:
      - description: Resume after this event ID, or start at a time, given in RFC 3339 or as a duration such as
          `12h`. A Last-Event-ID header takes precedence.
        in: query
        name: since
        schema:
          type: string
      - description: Start with up to this many recent events. Cannot be combined with `since`.
        in: query
        name: backlog
        schema:
          type: string
      - description: Keepalive interval, from `1s` to `15s` (the default). A shorter one detects a hung agent sooner.
        in: query
        name: beat
        schema:
          type: string
      - description: Also send `vitals` events when the node's health or round-trip times change, at most this often
          (`1s` to `1m`). They have no ID, and are sent when no other event is waiting. The first has all round-trip
          times.
        in: query
        name: vitals
        schema:
          type: string
      - description: Match the member's state after the change, as in GET /v1/members. This excludes service events.
        in: query
        name: state
        schema:
          type: string
      - description: Pattern for the member's name, or for service events, the name of the instance's node.
        in: query
        name: name
        schema:
          type: string
      - description: Opt-in event kinds, separated by commas; `lead` for leader changes, `unreachable` for changes
          of that field of a member, `link` for link problems, `pause` for pauses, `incident` for incidents, or
          `all`. IDs then have the form `epoch-number.cursor`.
        in: query
        name: include
        schema:
          type: string
      - description: With `false`, the stream ends after the latest event, with an event of the kind `end`.
        in: query
        name: follow
        schema:
          type: string
      responses:
        '200':
          content:
            text/event-stream:
              schema:
                anyOf:
                - $ref: '#/components/schemas/Event'
                - $ref: '#/components/schemas/Vitals'
          description: Server-sent events. The schema describes each event's data.
        default:
          $ref: '#/components/responses/Problem'
      summary: Stream changes of the node's view
      tags:
      - membership
      x-role: read
  /v1/force-leave:
    post:
      description: The change is gossiped to the whole cluster.
      operationId: postForceLeave
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ForceLeaveRequest'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ForceLeaveAnswer'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Mark a failed member as left
      tags:
      - membership
      x-role: admin
  /v1/history:
    get:
      description: With a `data_dir`, the history survives restarts. A client that also reads the member list should
        resume events from the older of the two event IDs; changes that it already has then repeat with the same
        `at`.
      operationId: getHistory
      parameters:
      - description: A shorter period, such as `10m`.
        in: query
        name: for
        schema:
          type: string
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/History'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Get member states for the last hour
      tags:
      - membership
      x-role: read
  /v1/info:
    get:
      operationId: getInfo
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Info'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Get this node's status
      tags:
      - membership
      x-role: read
  /v1/invitations:
    post:
      description: The response has its code, so the request is refused in plain HTTP from another host.
      operationId: postInvitations
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/InviteRequest'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Invitation'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Open an invitation, with which hosts fetch the gossip key
      tags:
      - keys
      x-role: admin
  /v1/invitations/redeem:
    post:
      description: The response is 409 `invitation` if the code is refused, or the node has another member or a
        voter's state.
      operationId: postInvitationsRedeem
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/RedeemRequest'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/RedeemAnswer'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Replace the gossip key with that of an inviting cluster
      tags:
      - keys
      x-role: admin
  /v1/join:
    post:
      description: Seeds are tried in parallel, and one success is enough. The node skips its own address. If all
        fail, the response is 502 `join-failed`, with the reasons in `failed`.
      operationId: postJoin
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/JoinRequest'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/JoinAnswer'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Join a cluster through seeds
      tags:
      - membership
      x-role: admin
  /v1/journal:
    get:
      description: The journal is bounded by `journal.size`. A name that is neither known nor in the journal gives
        404 `no-such-member`.
      operationId: getJournal
      parameters:
      - description: Only entries about this member.
        in: query
        name: member
        schema:
          type: string
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Journal'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: List what the node has recorded about members
      tags:
      - membership
      x-role: read
  /v1/keys:
    get:
      description: The keys themselves are never returned.
      operationId: getKeys
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Keys'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: List this node's gossip encryption keys
      tags:
      - membership
      x-role: read
    post:
      description: To rotate by hand, install the new key on every node, then use it on every node, then remove
        the old one.
      operationId: postKeys
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/KeyRequest'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Keys'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Install, use or remove a key on this node
      tags:
      - membership
      x-role: admin
  /v1/keys/cluster:
    get:
      description: The node asks each of them, and waits about two seconds for those that do not respond.
      operationId: getKeysCluster
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ClusterKeys'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: List the key IDs of all members
      tags:
      - keys
      x-role: read
  /v1/keys/rotate:
    post:
      description: It resumes an interrupted rotation. The response is 409 `rotation` if a member is missing or
        cannot save its keyring.
      operationId: postKeysRotate
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/RotateRequest'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Rotation'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Rotate the gossip key on all members
      tags:
      - keys
      x-role: admin
  /v1/leads:
    get:
      description: The node queries the voters, and waits at most a second.
      operationId: getLeads
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/LeadsAnswer'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: List leads, their leaders and the voters
      tags:
      - leads
      x-role: read
  /v1/leads/{name}/beat:
    post:
      description: It renews the `watchdog` of the request to `hold`.
      operationId: postLeadsByNameBeat
      parameters:
      - in: path
        name: name
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              type: object
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                type: object
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Send a candidate's heartbeat
      tags:
      - leads
      x-role: app
  /v1/leads/{name}/eligible:
    post:
      description: The voters grant the lead only to its members. An old token gives 409 `lead-stale-token`.
      operationId: postLeadsByNameEligible
      parameters:
      - in: path
        name: name
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/EligibleRequest'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                type: object
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Replace the eligible set under the leader's fencing token
      tags:
      - leads
      x-role: app
  /v1/leads/{name}/fenced:
    post:
      description: The voters learn of it with the next renewal. A lead that is not held under that number gives
        409 `lead-stale-token`.
      operationId: postLeadsByNameFenced
      parameters:
      - in: path
        name: name
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/FencedRequest'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                type: object
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Report that all predecessors are fenced
      tags:
      - leads
      x-role: app
  /v1/leads/{name}/forget:
    post:
      operationId: postLeadsByNameForget
      parameters:
      - in: path
        name: name
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              type: object
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                type: object
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Delete the runs and the eligible set of a lead that has no leader
      tags:
      - leads
      x-role: admin
  /v1/leads/{name}/hold:
    post:
      description: When the connection closes, renewals stop and the lease expires. To resume, even after an agent
        restart, send `number`, `term`, `stamp` and `until` from the last event.
      operationId: postLeadsByNameHold
      parameters:
      - in: path
        name: name
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/HoldRequest'
        required: true
      responses:
        '200':
          content:
            text/event-stream:
              schema:
                $ref: '#/components/schemas/LeadEvent'
          description: Server-sent events. The schema describes each event's data.
        default:
          $ref: '#/components/responses/Problem'
      summary: Campaign for a lead and keep renewing it
      tags:
      - leads
      x-role: app
  /v1/leads/{name}/move:
    post:
      description: The response comes once another node holds the lead.
      operationId: postLeadsByNameMove
      parameters:
      - in: path
        name: name
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/MoveRequest'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Lead'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Ask the leader to hand over
      tags:
      - leads
      x-role: admin
  /v1/leads/{name}/override:
    post:
      description: This can lose acknowledged writes.
      operationId: postLeadsByNameOverride
      parameters:
      - in: path
        name: name
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/OverrideRequest'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                type: object
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Replace the eligible set of a lead that has no leader
      tags:
      - leads
      x-role: admin
  /v1/leads/{name}/release:
    post:
      description: Stop the work first. The response comes once the voters have agreed.
      operationId: postLeadsByNameRelease
      parameters:
      - in: path
        name: name
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ReleaseRequest'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                type: object
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Release a lead
      tags:
      - leads
      x-role: app
  /v1/leads/{name}/run/confirm:
    post:
      operationId: postLeadsByNameRunConfirm
      parameters:
      - in: path
        name: name
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ConfirmRunRequest'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/RunAnswer'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Record that the run's command has been executed
      tags:
      - leads
      x-role: app
  /v1/leads/{name}/run/finish:
    post:
      operationId: postLeadsByNameRunFinish
      parameters:
      - in: path
        name: name
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/FinishRunRequest'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/RunAnswer'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Record the end of a run
      tags:
      - leads
      x-role: app
  /v1/leads/{name}/run/start:
    post:
      description: Run the job only if `started` is true.
      operationId: postLeadsByNameRunStart
      parameters:
      - in: path
        name: name
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/StartRunRequest'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/RunAnswer'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Record the start of a scheduled job's run, unless a run already covers the invocation
      tags:
      - leads
      x-role: app
  /v1/leads/voters:
    post:
      description: The response comes once the change is complete.
      operationId: postLeadsVoters
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/VotersRequest'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/LeadsAnswer'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Bootstrap or reconfigure the Raft voters
      tags:
      - leads
      x-role: admin
  /v1/leave:
    post:
      description: The node's services are deregistered first. The leave continues if the client disconnects. After
        504 `timeout` the agent still exits, but other members may declare it failed.
      operationId: postLeave
      requestBody:
        content:
          application/json:
            schema:
              type: object
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/LeaveAnswer'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Leave gracefully and stop the agent
      tags:
      - membership
      x-role: admin
  /v1/links:
    get:
      description: The node asks every member for its evidence. The HTTP status is 200 even if there are problems,
        so check `ok`. See diagnose.md.
      operationId: getLinks
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Links'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Get the state of the links between members
      tags:
      - links
      x-role: read
  /v1/links/probe:
    post:
      description: Every member tests up to 32 links by UDP and TCP, which takes up to a minute.
      operationId: postLinksProbe
      requestBody:
        content:
          application/json:
            schema:
              type: object
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Links'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Test the links between members now
      tags:
      - links
      x-role: admin
  /v1/logs:
    get:
      description: The stream starts now and has no IDs. The data of each `log` event is one JSON log line. A slow
        subscriber, or a line over 16 kB, causes a `lost` event.
      operationId: getLogs
      parameters:
      - description: Minimum severity, one of `debug`, `info` (the default), `warn` or `error`. It is independent
          of `log.level`.
        in: query
        name: level
        schema:
          type: string
      responses:
        '200':
          content:
            text/event-stream:
              schema:
                $ref: '#/components/schemas/LogLine'
          description: Server-sent events. The schema describes each event's data.
        default:
          $ref: '#/components/responses/Problem'
      summary: Stream the agent's log
      tags:
      - membership
      x-role: admin
  /v1/majority:
    get:
      operationId: getMajority
      parameters:
      - description: With `true`, the node checks a `won` by probes, because its view lags a partition. If too few
          members answer, the result is `pending`.
        in: query
        name: confirm
        schema:
          type: string
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Majority'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Say whether this node's side of a partition may act
      tags:
      - membership
      x-role: read
  /v1/measurements:
    get:
      operationId: getMeasurements
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Measurements'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Get the pauses, loss and round-trip times that each member has measured
      tags:
      - links
      x-role: read
  /v1/members:
    get:
      description: A member must match all given filters. Send the response's ETag as If-None-Match to get 304 while
        the members and `condition` are unchanged; `at`, `rtt_ms` and `accused_by` may still have changed.
      operationId: getMembers
      parameters:
      - description: Match any of `alive`, `suspect`, `failed`, `left`. Separate them with commas or repeat the
          parameter.
        in: query
        name: state
        schema:
          type: string
      - description: Pattern for the member's name; `*` matches any text and `?` one character.
        in: query
        name: name
        schema:
          type: string
      - description: A filter `key=pattern`. If repeated, all must match. `role=*` only requires the key.
        in: query
        name: tag
        schema:
          items:
            type: string
          type: array
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Members'
          description: Success.
        '304':
          description: If-None-Match has the current ETag.
        default:
          $ref: '#/components/responses/Problem'
      summary: List members
      tags:
      - membership
      x-role: read
  /v1/members/{name}:
    get:
      description: An unknown name gives 404 `no-such-member`.
      operationId: getMembersByName
      parameters:
      - in: path
        name: name
        required: true
        schema:
          type: string
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/MemberAnswer'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Get one member
      tags:
      - membership
      x-role: read
  /v1/partitions:
    get:
      description: The node asks each alive or suspect member for its digest, or a random sample of 512 in a larger
        cluster. This takes as long as a probe, or twice that if a member does not respond. Digests differ for a
        second or two after each change. Failed members are not asked, so each side of a partition gives its own
        result. With `sync.digest` off, the response is 409 `no-digest`.
      operationId: getPartitions
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Partitions'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Group members by their view
      tags:
      - membership
      x-role: read
  /v1/reload:
    post:
      description: Like SIGHUP, this reads the file again and applies the agent's original variables and flags.
        After 409 `configuration`, nothing has changed.
      operationId: postReload
      requestBody:
        content:
          application/json:
            schema:
              type: object
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ReloadAnswer'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Reload the configuration
      tags:
      - membership
      x-role: admin
  /v1/services:
    get:
      operationId: getServices
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ServicesAnswer'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Summarize all services
      tags:
      - services
      x-role: read
    post:
      description: A service defined in a file gives 409 `service-file`.
      operationId: postServices
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ServiceRegistration'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ServiceNames'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Register or update a service on this node
      tags:
      - services
      x-role: app
  /v1/services/{name}:
    get:
      description: An unknown name gives 404 `no-such-service`.
      operationId: getServicesByName
      parameters:
      - in: path
        name: name
        required: true
        schema:
          type: string
      - description: With `true`, only instances that get traffic.
        in: query
        name: serving
        schema:
          type: string
      - description: A filter `key=pattern`. If repeated, all must match. `role=*` only requires the key.
        in: query
        name: tag
        schema:
          items:
            type: string
          type: array
      - description: Order the instances by weighted consistent hashing of this key, such as a user name. Every
          node puts the same instance first while it serves. When an instance is removed, only its keys move.
        in: query
        name: for
        schema:
          type: string
      - description: A tag such as `zone`. While an instance that shares this node's value of it is serving, others
          are omitted.
        in: query
        name: prefer
        schema:
          type: string
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ServiceAnswer'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: List a service's instances
      tags:
      - services
      x-role: read
  /v1/services/{name}/beat:
    post:
      description: The first request creates the service. It becomes `failing` unless the next request arrives within
        `every`.
      operationId: postServicesByNameBeat
      parameters:
      - in: path
        name: name
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/BeatRequest'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ServiceNames'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Pass or fail a TTL check
      tags:
      - services
      x-role: app
  /v1/services/{name}/drain:
    post:
      operationId: postServicesByNameDrain
      parameters:
      - in: path
        name: name
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/DrainRequest'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/DrainAnswer'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Drain a service on this node
      tags:
      - services
      x-role: app
  /v1/services/{name}/remove:
    post:
      operationId: postServicesByNameRemove
      parameters:
      - in: path
        name: name
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              type: object
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ServiceNames'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Deregister a service from this node
      tags:
      - services
      x-role: app
  /v1/services/{name}/undrain:
    post:
      operationId: postServicesByNameUndrain
      parameters:
      - in: path
        name: name
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              type: object
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ServiceNames'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: End a service's drain
      tags:
      - services
      x-role: app
  /v1/sessions:
    get:
      description: Without `limit`, the response has all of them. A session that stays open during a listing appears
        exactly once.
      operationId: getSessions
      parameters:
      - description: Only sessions whose IDs sort after this one, byte by byte.
        in: query
        name: after
        schema:
          type: string
      - description: Return a page of at most this many sessions, 1 to 10,000.
        in: query
        name: limit
        schema:
          type: string
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/SessionsAnswer'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: List this node's sessions
      tags:
      - sessions
      x-role: app
    post:
      operationId: postSessions
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/SessionRequest'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Session'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Open or update a session on this node
      tags:
      - sessions
      x-role: app
  /v1/sessions/{id}/close:
    post:
      operationId: postSessionsByIdClose
      parameters:
      - in: path
        name: id
        required: true
        schema:
          type: string
      requestBody:
        content:
          application/json:
            schema:
              type: object
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                type: object
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Close a session on this node
      tags:
      - sessions
      x-role: app
  /v1/sessions/{id}/owner:
    get:
      description: The node asks two members. An unknown ID gives 404 `no-such-session`.
      operationId: getSessionsByIdOwner
      parameters:
      - in: path
        name: id
        required: true
        schema:
          type: string
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Session'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Find a session anywhere in the cluster
      tags:
      - sessions
      x-role: app
  /v1/sessions/beat:
    post:
      operationId: postSessionsBeat
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/SessionBeats'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/SessionRenewal'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Send keepalives for many sessions
      tags:
      - sessions
      x-role: app
  /v1/sessions/close:
    post:
      operationId: postSessionsClose
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/SessionIDs'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/SessionsUnknown'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Close many sessions on this node
      tags:
      - sessions
      x-role: app
  /v1/sessions/events:
    get:
      description: It covers this node's sessions, and those of dead nodes that it replicates.
      operationId: getSessionsEvents
      parameters:
      - description: Resume after this event ID. A Last-Event-ID header takes precedence.
        in: query
        name: since
        schema:
          type: string
      responses:
        '200':
          content:
            text/event-stream:
              schema:
                $ref: '#/components/schemas/SessionEvent'
          description: Server-sent events. The schema describes each event's data.
        default:
          $ref: '#/components/responses/Problem'
      summary: Stream session events
      tags:
      - sessions
      x-role: app
  /v1/sessions/open:
    post:
      description: It opens all of them or none.
      operationId: postSessionsOpen
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/SessionBatch'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/SessionEpochs'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Open or update many sessions on this node
      tags:
      - sessions
      x-role: app
  /v1/sessions/releases:
    get:
      operationId: getSessionsReleases
      parameters:
      - description: Maximum number of entries to return.
        in: query
        name: limit
        schema:
          type: string
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/PendingReleases'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: List this node's pending releases
      tags:
      - sessions
      x-role: app
  /v1/sessions/releases/ack:
    post:
      description: It is safe to repeat.
      operationId: postSessionsReleasesAck
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ReleaseOutcome'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ReleasesUnknown'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Report releases as done, failed or still in progress
      tags:
      - sessions
      x-role: app
  /v1/sessions/releases/claim:
    post:
      description: Each is delivered again unless it is acknowledged or extended within the lease.
      operationId: postSessionsReleasesClaim
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ReleaseClaim'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ClaimedReleases'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Claim releases that are due
      tags:
      - sessions
      x-role: app
  /v1/sessions/releases/discard:
    post:
      operationId: postSessionsReleasesDiscard
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ReleaseSelection'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ReleasesChanged'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Remove pending releases without delivering them
      tags:
      - sessions
      x-role: admin
  /v1/sessions/releases/retry:
    post:
      operationId: postSessionsReleasesRetry
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ReleaseSelection'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ReleasesChanged'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Make pending releases due now
      tags:
      - sessions
      x-role: app
  /v1/status:
    get:
      description: The node asks every live member, and waits a few seconds for those that do not respond. The HTTP
        status is 200 even if there are problems, so check `ok`. See monitoring.md.
      operationId: getStatus
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Status'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Get the problems of the whole cluster
      tags:
      - status
      x-role: read
  /v1/tags:
    get:
      operationId: getTags
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Tags'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Get this node's tags
      tags:
      - membership
      x-role: read
    patch:
      description: The change is atomic, and the response has all tags.
      operationId: patchTags
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/TagsRequest'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Tags'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Change this node's tags
      tags:
      - membership
      x-role: admin
  /v1/tasks:
    post:
      description: The report is valid for 30 s. A node takes 1024 tasks, and gossips about 14 kB of them, failing
        ones first. All members can read the texts.
      operationId: postTasks
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/TaskReport'
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                type: object
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Tell the cluster about a program's declared tasks
      tags:
      - tasks
      x-role: app
  /v1/undrain:
    post:
      operationId: postUndrain
      requestBody:
        content:
          application/json:
            schema:
              type: object
        required: true
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ServiceNames'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: End all drains on this node
      tags:
      - services
      x-role: admin
  /v1/why/{name}:
    get:
      description: The node knows its own probes and the reports that it received, but not which other witnesses
        abstained. A name that is neither known nor in the journal gives 404 `no-such-member`. The node probes a
        member that is not alive, which takes up to 2 s.
      operationId: getWhyByName
      parameters:
      - in: path
        name: name
        required: true
        schema:
          type: string
      - description: With `false`, the node sends no probe and responds at once, without `present`.
        in: query
        name: probe
        schema:
          type: string
      responses:
        '200':
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Why'
          description: Success.
        default:
          $ref: '#/components/responses/Problem'
      summary: Explain a member's state
      tags:
      - membership
      x-role: read
components:
  responses:
    Problem:
      content:
        application/problem+json:
          schema:
            $ref: '#/components/schemas/Problem'
      description: An error (RFC 9457).
  schemas:
    Announcement:
      properties:
        at:
          description: When it was published, by that member's clock.
          format: date-time
          type: string
        key:
          description: Its key on that member.
          type: string
        node:
          description: The member that published it.
          type: string
        text:
          description: The announced text.
          type: string
      required:
      - node
      - key
      - text
      - at
      type: object
    AnnouncementRequest:
      example:
        key: deploy
        text: v2.5
      properties:
        key:
          description: Up to 64 bytes. It replaces this node's earlier announcement with that key. A node can have
            16.
          type: string
        text:
          description: Up to 512 bytes. An empty text withdraws the announcement.
          type: string
      required:
      - key
      - text
      type: object
    Announcements:
      properties:
        announcements:
          description: Announcements of all members, newest last.
          items:
            $ref: '#/components/schemas/Announcement'
          type: array
      required:
      - announcements
      type: object
    BeatRequest:
      example:
        every: 25h
        tags:
          size: 3 GB
      properties:
        clear:
          description: Remove a TTL check that a beat added, and keep the instance.
          type: boolean
        every:
          description: The TTL, `1s` to `9600h`. Required in the first request, unless the instance declares a `ttl`
            check.
          type: string
        fail:
          description: Fail the check until the next beat.
          type: boolean
        message:
          description: The reason for `fail`.
          type: string
        tags:
          additionalProperties:
            type: string
          description: Replaces the service's tags.
          type: object
      type: object
    Case:
      properties:
        abstentions:
          description: This node's probes whose control probes failed too.
          items:
            $ref: '#/components/schemas/Statement'
          type: array
        accusers:
          description: Members whose probes of it failed.
          items:
            $ref: '#/components/schemas/Statement'
          type: array
        answers:
          description: This node's probes that the member answered.
          items:
            $ref: '#/components/schemas/Statement'
          type: array
        began:
          description: Time of the first accusation or testimony.
          format: date-time
          type: string
        ended:
          description: When the case was decided.
          format: date-time
          type: string
        heard_before:
          description: When this node last recorded that a packet had arrived somewhere shortly before the accusation;
            that entry's note gives the interval. The verdict waits for `verdict.silence`.
          format: date-time
          type: string
        hearers:
          description: Members that received its packets after the accusation. It may only be slow, so the verdict
            waits for memberlist's timeout.
          items:
            $ref: '#/components/schemas/Statement'
          type: array
        held_back:
          description: Since when memberlist's failure report has been held back.
          format: date-time
          type: string
        incarnation:
          description: The accused incarnation.
          format: int64
          minimum: 0
          type: integer
        outcome:
          description: Kind of the journal entry that ended it, such as `verdict`, `failed` (memberlist alone) or
            `refuted`.
          type: string
        testimonies:
          description: Witnesses that confirmed the failure.
          items:
            $ref: '#/components/schemas/Statement'
          type: array
        took_ms:
          description: Time from `began` to `ended`.
          format: double
          type: number
      required:
      - incarnation
      - began
      - accusers
      - testimonies
      - abstentions
      - answers
      - hearers
      type: object
    CheckResult:
      properties:
        at:
          description: When the run ended.
          format: date-time
          type: string
        check:
          description: The kind of the check, or the name of its program.
          type: string
        id:
          description: The ID of the instance.
          type: string
        output:
          description: The last 4 KiB of a program's output, or the text of an error.
          type: string
        result:
          description: What other nodes can learn, such as `exit 1`.
          type: string
        service:
          description: The name of the service.
          type: string
      required:
      - service
      - id
      - check
      - at
      - result
      - output
      type: object
    CheckResults:
      properties:
        checks:
          description: The checks that have run, by instance.
          items:
            $ref: '#/components/schemas/CheckResult'
          type: array
      required:
      - checks
      type: object
    ClaimedReleases:
      properties:
        releases:
          description: Empty if none became due.
          items:
            $ref: '#/components/schemas/PendingRelease'
          type: array
      required:
      - releases
      type: object
    ClusterKeys:
      properties:
        members:
          description: All members but those that were forced to leave, by name.
          items:
            $ref: '#/components/schemas/MemberKeys'
          type: array
      required:
      - members
      type: object
    ConfirmRunRequest:
      example:
        term: 1798201796
      properties:
        attempt:
          description: From the started run.
          type: integer
        term:
          description: From the started run.
          format: int64
          minimum: 0
          type: integer
      required:
      - term
      type: object
    Counts:
      properties:
        alive:
          description: Members that are alive.
          type: integer
        failed:
          description: Members that have failed.
          type: integer
        left:
          description: Members that have left.
          type: integer
        suspect:
          description: Members that are suspect.
          type: integer
      required:
      - alive
      - suspect
      - failed
      - left
      type: object
    Detector:
      properties:
        settings:
          additionalProperties:
            type: string
          description: The values in effect of `detector`, `probe.*`, `suspicion.*` and `verdict.*`, as text by
            key.
          type: object
      required:
      - settings
      type: object
    Digest:
      properties:
        held:
          description: Number of members covered by the digest.
          type: integer
        last_agreed:
          description: When a probed peer last had the same digest.
          format: date-time
          type: string
        last_differed:
          description: When a probed peer last had a different digest.
          format: date-time
          type: string
        sum:
          description: Digest of the members' names, addresses and tags. Nodes with the same view have the same
            digest.
          type: string
      required:
      - sum
      - held
      type: object
    DrainAnswer:
      properties:
        dns_ttl_ms:
          description: The agent's `dns.ttl`.
          format: double
          type: number
        dns_waited_ms:
          description: Time spent waiting for DNS caches after the acknowledgments, at most 10 s.
          format: double
          type: number
        node_drain:
          description: The drain also covers instances that are added later.
          type: boolean
        services:
          description: The IDs of the drained instances.
          items:
            type: string
          type: array
        silent:
          description: Members that did not acknowledge in time, and may still send traffic.
          items:
            type: string
          type: array
        unreachable:
          description: Failed members, which were not waited for. Behind a partition they may still send traffic.
          items:
            type: string
          type: array
        until:
          description: When the drain ends.
          format: date-time
          type: string
        waited_ms:
          description: Time spent waiting for acknowledgments.
          format: double
          type: number
      required:
      - services
      - silent
      - waited_ms
      type: object
    DrainRequest:
      example:
        for: 10m
        message: deploy of 2.5
        wait: true
      properties:
        for:
          description: End the drain automatically after this duration, `1s` to `9600h`.
          type: string
        message:
          description: A reason for operators. The first 120 bytes are gossiped.
          type: string
        wait:
          description: Respond after all live members have acknowledged the drain (at most 10 s), plus `dns.ttl`.
          type: boolean
      type: object
    EligibleRequest:
      example:
        nodes:
        - n1
        - n2
        term: 1798201796
      properties:
        nodes:
          description: The 1 to 16 nodes that hold every acknowledged write.
          items:
            type: string
          type: array
        position:
          description: Describes the data that all these nodes have, in up to 64 bytes. The voters only store it,
            so that the next leader can detect that its copy was replaced or restored from a backup.
          type: string
        term:
          description: The fencing token, which increases with each new leader.
          format: int64
          minimum: 0
          type: integer
      required:
      - term
      - nodes
      type: object
    Event:
      properties:
        announcement:
          allOf:
          - $ref: '#/components/schemas/Announcement'
          description: The announcement, for `announcement`.
        at:
          description: When the node saw the change.
          format: date-time
          type: string
        before:
          description: The member's previous state; absent for a new member.
          type: string
        by:
          description: Accusers or witnesses.
          items:
            type: string
          type: array
        cause:
          description: Why the member failed (`quorum`, `mass_failure`, `suspicion_timeout`, `cut_off`, `unreliable`,
            `record`) or is alive again (`probation_passed`). Absent for other changes, and in events stored by
            0.3.0.
          type: string
        cause_args:
          additionalProperties:
            type: string
          description: '`evidence` (`silent`, `refused` or `stalled`) for `quorum`, `mass_failure` and `suspicion_timeout`;
            `duration` for `probation_passed`.'
          type: object
        condition:
          description: The node's own condition after the change. Always present for `condition`.
          type: string
        condition_before:
          description: The previous condition, for `condition`.
          type: string
        fields:
          additionalProperties:
            type: string
          description: Details of an opt-in event.
          type: object
        id:
          description: Pass it as `since` or Last-Event-ID to resume.
          type: string
        kind:
          description: One of `joined`, `updated`, `suspected`, `refuted`, `lapsed`, `failed`, `left`, `removed`,
            `condition`, `conflict`, `merged`, `announcement`, `service`, an opt-in kind, or the notices `lost`
            and `reset`. In `merged`, the member belonged to another cluster.
          type: string
        lost:
          description: Number of missed events, for `lost`.
          format: int64
          minimum: 0
          type: integer
        member:
          allOf:
          - $ref: '#/components/schemas/Member'
          description: The member after the change. Absent for `condition` and notices.
        node:
          description: The member that an opt-in event is about.
          type: string
        reason:
          description: A human-readable description, which may be reworded in any release.
          type: string
        service:
          allOf:
          - $ref: '#/components/schemas/ServiceEvent'
          description: The instance, for `service`. A change of only a check's output is not an event.
      required:
      - id
      - kind
      - at
      type: object
    FailedRelease:
      properties:
        epoch:
          description: The session's epoch.
          format: int64
          minimum: 0
          type: integer
        error:
          description: The reason, for operators. The first 256 bytes are kept.
          type: string
        id:
          description: The session's ID.
          type: string
      required:
      - id
      - epoch
      type: object
    FenceBacklog:
      properties:
        nodes:
          description: Up to 16 names, oldest first. An additional empty name stands for leaders that are unknown.
          items:
            type: string
          type: array
      required:
      - nodes
      type: object
    FencedRequest:
      properties:
        number:
          description: From the hold stream.
          type: string
      required:
      - number
      type: object
    FinishRunRequest:
      example:
        exit_code: 1
        term: 1798201796
      properties:
        attempt:
          description: From the started run.
          type: integer
        canceled:
          description: The command was never executed. This also withdraws a start whose outcome is unknown.
          type: boolean
        exit_code:
          description: 0 is success.
          type: integer
        interrupted:
          description: The caller stopped the command.
          type: boolean
        term:
          description: From the started run. It is accepted after the lease was lost, unless a later run has started.
          format: int64
          minimum: 0
          type: integer
      required:
      - term
      type: object
    ForceLeaveAnswer:
      properties:
        name:
          description: The member.
          type: string
        pruned:
          description: The request's `prune`.
          type: boolean
      required:
      - name
      - pruned
      type: object
    ForceLeaveRequest:
      example:
        name: n4
        prune: true
      properties:
        name:
          description: The failed member.
          type: string
        prune:
          description: Optional. Also delete it from all views, which works for a member that has left too. Just
            after a verdict, the deletion waits until memberlist also considers it dead.
          type: boolean
      required:
      - name
      type: object
    Health:
      properties:
        status:
          description: Always `ok`.
          type: string
      required:
      - status
      type: object
    History:
      properties:
        at:
          description: When the response was produced.
          format: date-time
          type: string
        condition:
          description: The responding node's own condition, one of `connected`, `degraded`, `minority`, `isolated`.
          type: string
        conditions:
          description: The node's own conditions as [time, condition] pairs, oldest first.
          items:
            items:
              type: string
            minItems: 2
            type: array
          type: array
        event_id:
          description: The latest event reflected in this response. Pass it as `since` to GET /v1/events.
          type: string
        members:
          additionalProperties:
            items:
              items:
                type: string
              minItems: 2
              type: array
            type: array
          description: Each member's [time, state] pairs, from `since` or from when it was first seen. The state
            `unknown` means that it was no longer listed or the agent was down. After a crash, `unknown` can begin
            up to a minute early.
          type: object
        node:
          description: The node that responded.
          type: string
        since:
          description: The history is complete from this time. It is later than requested if the agent was not running,
            or there were more than 16384 changes.
          format: date-time
          type: string
      required:
      - node
      - condition
      - event_id
      - at
      - since
      - conditions
      - members
      type: object
    HoldRequest:
      example:
        apart: primaries
        wait: 5s
      properties:
        apart:
          description: An anti-affinity group. A node that holds one of its leads waits one more lease before taking
            another.
          type: string
        eligible:
          description: Wait while the lead has no eligible set. An existing set binds every candidate.
          type: boolean
        fence:
          description: The client fences its predecessors. Until it reports that, the node does not count as the
            leader, and a successor inherits the nodes to fence.
          type: boolean
        lease:
          description: This candidate's lease, `1s` to `10m`. The default is the cluster's.
          type: string
        number:
          description: From the last event, to resume. Without `term`, a new random number for the first attempt,
            in hexadecimal. Release it when you stop waiting, so that a grant at that moment does not block the
            others for a lease.
          type: string
        preempt:
          description: After waiting this long without a break, ask a leader of lower priority to hand over; `1s`
            to `1h`.
          type: string
        priority:
          description: 0 to 255. The highest gets a free lead first.
          type: integer
        stamp:
          description: From the last event, to resume.
          format: int64
          type: integer
        term:
          description: From the last event, to resume.
          format: int64
          minimum: 0
          type: integer
        until:
          description: From the last event, to resume.
          format: int64
          type: integer
        wait:
          description: Give other candidates a head start of this duration.
          type: string
        watchdog:
          description: Acquire or renew the lead only within this time after the last request to `beat`; `1s` to
            `1h`.
          type: string
      type: object
    Incident:
      properties:
        directed:
          description: Only packets from `from` to `to` are affected.
          type: boolean
        from:
          description: One group of a link fault, the failed members, or the members whose group is unknown.
          items:
            type: string
          type: array
        kind:
          description: One of `broken`, `one-way`, `udp-blocked`, `tcp-blocked`, `large-lost`, `lossy`, `slow`,
            `failed`, `unknown`.
          type: string
        measured:
          description: Number of links between the groups that were tested.
          type: integer
        message:
          description: The incident in words.
          type: string
        relays:
          description: The members that reach both groups.
          items:
            type: string
          type: array
        scattered:
          description: The members in `from` failed at different times, so no single cut explains them.
          type: boolean
        to:
          description: The other group of a link fault. The groups may overlap.
          items:
            type: string
          type: array
      required:
      - kind
      - message
      type: object
    Info:
      properties:
        address_problem:
          description: Why other members cannot reach this node's advertised address, and how to fix it.
          type: string
        advertise:
          description: Gossip address that other members use.
          type: string
        bind:
          description: Gossip listen address.
          type: string
        cluster:
          description: The cluster's name, which may be empty.
          type: string
        condition:
          description: The responding node's own condition, one of `connected`, `degraded`, `minority`, `isolated`.
          type: string
        data_dir:
          description: The path of the data directory. Absent if there is none.
          type: string
        detector:
          description: The failure detector, `verdicts` or `memberlist`.
          type: string
        digest:
          allOf:
          - $ref: '#/components/schemas/Digest'
          description: Absent if `sync.digest` is off.
        encrypted:
          description: Gossip is encrypted.
          type: boolean
        epoch:
          description: Identifies this run of the node. Event IDs start with it.
          type: string
        features:
          description: What this agent supports. `beat` and `vitals` are parameters of GET /v1/events; `history`
            and `partitions` are routes, the latter only with `sync.digest`; `boards`, `services`, `announcements`,
            `leads` and `sessions` are capabilities. The oldest agents omit this field.
          items:
            type: string
          type: array
        health_score:
          description: Lifeguard's local health multiplier; 0 is best.
          type: integer
        keyring:
          description: The path of the keyring in use. Absent if there is none.
          type: string
        left:
          description: The node has left and is about to exit.
          type: boolean
        majority:
          description: The `result` of GET /v1/majority is `won`.
          type: boolean
        members:
          allOf:
          - $ref: '#/components/schemas/Counts'
          description: Member counts, including this node.
        name:
          description: The node's name.
          type: string
        own_seed:
          description: All seeds resolved to this node, so it started a new cluster.
          type: boolean
        pending_broadcasts:
          description: Messages queued for gossip.
          type: integer
        profile:
          description: One of `lan`, `wan`, `local`.
          type: string
        readmission:
          allOf:
          - $ref: '#/components/schemas/Readmission'
          description: Present while the node has returned after a stop, and waits for missing members.
        ready:
          description: As in GET /readyz.
          type: boolean
        ready_reason:
          description: Why the node is not ready.
          type: string
        seeds:
          description: The setting `cluster.seeds`, separated by commas.
          type: string
        started:
          description: When the node started.
          format: date-time
          type: string
        uptime_ms:
          description: Time since the start.
          format: double
          type: number
        version:
          description: The agent's version.
          type: string
        view_version:
          description: Increases with each change of the view, until the node restarts.
          format: int64
          minimum: 0
          type: integer
      required:
      - name
      - cluster
      - profile
      - detector
      - version
      - bind
      - advertise
      - epoch
      - started
      - uptime_ms
      - condition
      - health_score
      - ready
      - ready_reason
      - left
      - encrypted
      - members
      - pending_broadcasts
      - view_version
      - features
      type: object
    Invitation:
      properties:
        address:
          description: The gossip address of its issuer, which alone redeems it.
          type: string
        code:
          description: Its secret.
          type: string
        expires:
          description: When it ends, unless its issuer stops first.
          format: date-time
          type: string
        id:
          description: Its name in the audit log.
          type: string
        uses:
          description: How many hosts it admits.
          type: integer
      required:
      - id
      - address
      - code
      - uses
      - expires
      type: object
    InviteRequest:
      properties:
        for_ms:
          description: How long it lasts, from 1 s to 30 days. The default is 15 minutes.
          format: int64
          type: integer
        uses:
          description: How many hosts it admits, up to 10,000. The default is 1.
          type: integer
      type: object
    JoinAnswer:
      properties:
        failed:
          description: Seeds or addresses that failed.
          items:
            $ref: '#/components/schemas/SeedFailure'
          type: array
        joined:
          description: Addresses that were joined.
          items:
            type: string
          type: array
      required:
      - joined
      - failed
      type: object
    JoinRequest:
      example:
        seeds:
        - 10.0.0.2
        - node3.example:7946
        - '[fd00::4]:7946'
      properties:
        seeds:
          description: 1 to 64 of `host`, `host:port`, `[v6]:port`, `srv:name`. The default port is this node's
            gossip port, and then 7946 if no other node listens there.
          items:
            type: string
          type: array
      required:
      - seeds
      type: object
    Journal:
      properties:
        condition:
          description: The responding node's own condition, one of `connected`, `degraded`, `minority`, `isolated`.
          type: string
        entries:
          description: Oldest first.
          items:
            $ref: '#/components/schemas/JournalEntry'
          type: array
        node:
          description: The node that responded.
          type: string
      required:
      - node
      - condition
      - entries
      type: object
    JournalEntry:
      properties:
        at:
          description: When the node recorded it.
          format: date-time
          type: string
        by:
          description: The member that reported it; empty for memberlist and local rules.
          type: string
        incarnation:
          description: The incarnation known or claimed at the time; 0 if unknown.
          format: int64
          minimum: 0
          type: integer
        kind:
          description: See "Journal entries" in api.md.
          type: string
        member:
          description: The member that it is about.
          type: string
        note:
          description: A human-readable description, which may be empty.
          type: string
        via:
          description: How it was learned, one of `inbound`, `outbound`, `engine` (memberlist), `operator`, `memory`,
            `rule`.
          type: string
      required:
      - at
      - member
      - kind
      - incarnation
      - by
      - via
      - note
      type: object
    Key:
      properties:
        bits:
          description: 128, 192 or 256.
          type: integer
        id:
          description: The first 8 bytes of the key's SHA-256, in hex.
          type: string
        primary:
          description: This key encrypts. All keys decrypt.
          type: boolean
      required:
      - id
      - bits
      - primary
      type: object
    KeyRequest:
      example:
        action: use
        id: fc2e2c73072bfa2b
      properties:
        action:
          description: One of `install` (with `key`), `use` or `remove` (with `id`).
          type: string
        id:
          description: ID of an installed key.
          type: string
        key:
          description: 16, 24 or 32 bytes in base64.
          type: string
      required:
      - action
      type: object
    Keys:
      properties:
        id:
          description: After a change, the key that it affected.
          type: string
        keys:
          description: Installed keys, with the primary first.
          items:
            $ref: '#/components/schemas/Key'
          type: array
      required:
      - keys
      type: object
    Lead:
      properties:
        cause:
          description: Why there is no leader, one of `no_quorum`, `expiring`, `not_eligible`, `no_candidate`, `full`.
            Absent if there is a leader or none is expected.
          type: string
        eligible:
          description: The only nodes that may lead; empty if the lead has no eligible set.
          items:
            type: string
          type: array
        holder:
          description: The leader; empty if there is none or no majority of the voters responds.
          type: string
        hosts:
          description: The hosts that have declared the lead, as a task or with `lead run`.
          items:
            $ref: '#/components/schemas/TaskHost'
          type: array
        lease_ms:
          description: Lease duration.
          format: double
          type: number
        missed:
          description: The scheduled time whose run has not started, if a declared job is overdue.
          format: date-time
          type: string
        name:
          description: The lead's name.
          type: string
        position:
          description: The text that the leader stored with the eligible set; absent if there is none.
          type: string
        reason:
          description: The cause in words, and what to do.
          type: string
        run:
          allOf:
          - $ref: '#/components/schemas/LeadRun'
          description: The last run if the lead is a scheduled job; otherwise null.
          nullable: true
        schedule:
          description: The schedule of a declared job.
          type: string
        since:
          description: When it became leader; null if `holder` is empty.
          format: date-time
          nullable: true
          type: string
        term:
          description: The fencing token, which increases with each new leader.
          format: int64
          minimum: 0
          type: integer
        waiting:
          description: The first 16 candidates, by name.
          items:
            type: string
          type: array
      required:
      - name
      - holder
      - term
      - since
      - waiting
      - lease_ms
      - run
      - eligible
      type: object
    LeadCheckAnswer:
      properties:
        held:
          description: This node is the leader.
          type: boolean
        name:
          description: The lead's name.
          type: string
      required:
      - name
      - held
      type: object
    LeadEvent:
      properties:
        backlog:
          allOf:
          - $ref: '#/components/schemas/FenceBacklog'
          description: Present if leaders before `previous` must be fenced too.
        cause:
          description: With `waiting`, one of `no_voters`, `no_quorum`, `held`, `expiring`, `not_eligible` and `full`.
          type: string
        clock:
          description: Identifies the boot that this clock counts from. A client on another host cannot use the
            clock.
          type: string
        fencing:
          description: The agent waits for a request to `fenced`. It does so again after a resume.
          type: boolean
        holder:
          description: The leader, as far as this node knows.
          type: string
        lease_ms:
          description: Lease duration.
          format: double
          type: number
        left_ms:
          description: Remaining lease time when the event was sent.
          format: double
          type: number
        name:
          description: The lead's name.
          type: string
        number:
          description: Identifies this attempt to hold the lead.
          type: string
        previous:
          description: With `held` and `renewed`, the previous leader, if the voters know one. It can be this node.
          type: string
        reason:
          description: A human-readable description.
          type: string
        released:
          description: The previous leader stopped its work and released the lead, so it needs no fencing.
          type: boolean
        stamp:
          description: When this renewal was requested, in nanoseconds of CLOCK_BOOTTIME on the agent's host.
          format: int64
          type: integer
        state:
          description: Also the event's name. One of `waiting`, `held`, `renewed`, `asked` (stop, then release)
            and `lost` (stop immediately).
          type: string
        term:
          description: The fencing token, which increases with each new leader.
          format: int64
          minimum: 0
          type: integer
        to:
          description: With `asked`, the requested successor.
          type: string
        unfenced:
          description: No previous leader is known, and the last holder released the lead before its fence succeeded.
            Fencing is still due, but not of that holder.
          type: boolean
        until:
          description: When the lease ends without another renewal, on the same clock.
          format: int64
          type: integer
      required:
      - state
      - name
      type: object
    LeadRun:
      properties:
        attempt:
          description: Counts from 1.
          type: integer
        confirmed:
          description: The node has reported that the command was executed. A run is recorded before that.
          type: boolean
        ended:
          description: Null unless the node has reported the end.
          format: date-time
          nullable: true
          type: string
        exit_code:
          description: Null unless it succeeded or failed.
          nullable: true
          type: integer
        id:
          description: The run's name; empty if it has none. For an earlier named run, only `id` and `state` are
            known.
          type: string
        node:
          description: The node that ran it.
          type: string
        overdue:
          description: The next run should have started by now.
          type: boolean
        overdue_ms:
          description: The time from this run's start within which the next should start, as this run was given
            it.
          format: double
          type: number
        started:
          description: On the Raft leader's clock.
          format: date-time
          nullable: true
          type: string
        started_by:
          description: The API client that started the run, named as in the audit log; absent if that is unknown.
          type: string
        state:
          description: One of `running`, `succeeded`, `failed`, `interrupted` and `canceled` (the command was never
            executed).
          type: string
        term:
          description: The fencing token under which it started.
          format: int64
          minimum: 0
          type: integer
      required:
      - id
      - node
      - term
      - attempt
      - state
      - confirmed
      - started
      - ended
      - exit_code
      - overdue
      type: object
    LeadsAnswer:
      properties:
        leads:
          description: Every lead that has been held or has a candidate.
          items:
            $ref: '#/components/schemas/Lead'
          type: array
        lease_ms:
          description: Lease duration.
          format: double
          type: number
        node:
          description: The node that responded.
          type: string
        previous_lease_ms:
          description: The lease of earlier voters that new ones wait out. Absent after their first grant.
          format: double
          type: number
        voters:
          description: Empty until the voters are bootstrapped.
          items:
            $ref: '#/components/schemas/Voter'
          type: array
      required:
      - node
      - leads
      - voters
      - lease_ms
      type: object
    LeaveAnswer:
      properties:
        left:
          description: The node has left.
          type: boolean
      required:
      - left
      type: object
    LinkPair:
      properties:
        age_ms:
          description: Age of the evidence.
          format: double
          type: number
        from:
          description: The sending member.
          type: string
        loss:
          description: Share of round trips lost, from 0 to 1.
          format: double
          type: number
        rtt_ms:
          description: Round-trip time; 0 if no round trip succeeded.
          format: double
          type: number
        state:
          description: '`ok`, `no-answer`, or the state of a problem. Both directions agree unless only one is known
            to fail.'
          type: string
        to:
          description: The receiving member.
          type: string
      required:
      - from
      - to
      - state
      - loss
      - rtt_ms
      - age_ms
      type: object
    LinkProblem:
      properties:
        checked:
          description: When a test last found it.
          format: date-time
          type: string
        directed:
          description: Only packets from `from` to `to` are affected.
          type: boolean
        from:
          description: One side, for people. It is a list of names, a tag as `key=value`, or `*` for the other members.
          type: string
        from_members:
          description: The members on the `from` side that have the problem.
          items:
            type: string
          type: array
        loss:
          description: Mean share of round trips lost, from 0 to 1.
          format: double
          type: number
        measured:
          description: The same. A pair that is found healthy is in no problem.
          type: integer
        message:
          description: The problem in words.
          type: string
        pairs:
          description: Number of pairs of members that have the problem.
          type: integer
        rtt_ms:
          description: Median round-trip time; 0 if no round trip succeeded.
          format: double
          type: number
        since:
          description: When a test first found the problem.
          format: date-time
          type: string
        state:
          description: One of `broken`, `one-way`, `udp-blocked`, `tcp-blocked`, `large-lost`, `lossy`, `slow`.
          type: string
        to:
          description: The other side, in the same form.
          type: string
        to_members:
          description: The members on the `to` side that have the problem.
          items:
            type: string
          type: array
      required:
      - state
      - from
      - to
      - from_members
      - to_members
      - directed
      - pairs
      - measured
      - loss
      - rtt_ms
      - since
      - checked
      - message
      type: object
    LinkUnknown:
      properties:
        members:
          description: The members concerned.
          items:
            type: string
          type: array
        message:
          description: The reason in words.
          type: string
        reason:
          description: One of `stopped`, `unreachable`, `no_report`, `unmeasured`, `unfinished`, `inconclusive`.
          type: string
      required:
      - reason
      - members
      - message
      type: object
    Links:
      properties:
        at:
          description: When the response was produced.
          format: date-time
          type: string
        headline:
          description: The incidents in one line. Absent unless links are faulty or members have failed.
          type: string
        incidents:
          description: Faults between groups, then groups of failed members, then what is still unknown.
          items:
            $ref: '#/components/schemas/Incident'
          type: array
        measured:
          description: Number of pairs of members for which there is evidence.
          type: integer
        members:
          description: All members that have not left, sorted by name.
          items:
            type: string
          type: array
        node:
          description: The node that responded.
          type: string
        ok:
          description: No link has a problem, and nothing is unknown.
          type: boolean
        oldest_ms:
          description: Age of the oldest evidence.
          format: double
          type: number
        pairs:
          description: The matrix. With more than 64 members, it has only the entries that are not `ok`, and at
            most 4096.
          items:
            $ref: '#/components/schemas/LinkPair'
          type: array
        pairs_omitted:
          description: Number of entries left out of `pairs`.
          type: integer
        probed:
          description: The members tested their links for this request.
          type: boolean
        problems:
          description: Sorted worst first.
          items:
            $ref: '#/components/schemas/LinkProblem'
          type: array
        summary:
          description: One line for people.
          type: string
        unknown:
          description: Members whose links are not completely known, by reason.
          items:
            $ref: '#/components/schemas/LinkUnknown'
          type: array
      required:
      - node
      - at
      - probed
      - ok
      - summary
      - members
      - problems
      - unknown
      - measured
      - oldest_ms
      - pairs
      - pairs_omitted
      type: object
    LogLine:
      additionalProperties: true
      properties:
        line:
          description: Only in the Go client. On the wire, the log line is the event's whole data.
        lost:
          description: Number of missed lines, in a `lost` event.
          format: int64
          minimum: 0
          type: integer
      type: object
    Majority:
      properties:
        node:
          description: The responding node.
          type: string
        pair:
          description: The node knows of at most one other member, which has no majority by itself.
          type: boolean
        reason:
          description: One of `isolated`, `minority`, `tie`, `readmission`, `suspects` and `unseen`. Absent if the
            result is `won`.
          type: string
        result:
          description: The side may act (`won`), may not (`lost`), or does not know yet (`pending`).
          type: string
      required:
      - node
      - result
      type: object
    Measurements:
      properties:
        at:
          description: When the response was produced.
          format: date-time
          type: string
        members:
          description: The members that reported, sorted by name. Times are by the responding node's clock.
          items:
            $ref: '#/components/schemas/MemberMeasurements'
          type: array
        node:
          description: The node that responded.
          type: string
        unknown:
          description: The members that did not report.
          items:
            type: string
          type: array
      required:
      - node
      - at
      - members
      - unknown
      type: object
    Member:
      properties:
        accused_by:
          description: Accusers and witnesses of a suspect. Events have `by` instead.
          items:
            type: string
          type: array
        addr:
          description: Gossip address; empty if unknown.
          type: string
        first_seen:
          description: When the responding node first learned of it.
          format: date-time
          type: string
        forced_out:
          description: An operator ran force-leave on it.
          type: boolean
        incarnation:
          description: The counter that the member raises to refute an accusation; 0 if unknown.
          format: int64
          minimum: 0
          type: integer
        local:
          description: It is the responding node.
          type: boolean
        name:
          description: Unique in the cluster.
          type: string
        probation:
          description: It has returned, but stays failed because it flaps or answers few pings. It becomes alive
            after `verdict.probation`, or twice that, without an accusation.
          type: boolean
        probation_until:
          description: When the probation ends, unless the member is suspected again. Absent in events.
          format: date-time
          type: string
        rtt_ms:
          description: Round-trip time of the last successful direct probe.
          format: double
          type: number
        since:
          description: When it entered this state, by the responding node's clock.
          format: date-time
          type: string
        state:
          description: One of `alive`, `suspect`, `failed`, `left`.
          type: string
        tags:
          additionalProperties:
            type: string
          description: The member's key-value pairs.
          type: object
        unreachable:
          description: It is suspect, and neither the witnesses nor the answering node get an answer from it. This
            comes seconds before `failed`, and ends if it answers again.
          type: boolean
        via:
          description: A relay, if the member answers through it but not the direct pings of the responding node.
          type: string
      required:
      - name
      - addr
      - tags
      - state
      - incarnation
      - since
      - first_seen
      - forced_out
      - local
      type: object
    MemberAbout:
      properties:
        api:
          description: API address, if other hosts may use it. Without a host part, use the member's address.
          type: string
        features:
          description: Features that older versions lack.
          items:
            type: string
          type: array
        version:
          description: The member's software version; empty if not reported.
          type: string
      required:
      - version
      - features
      type: object
    MemberAnswer:
      properties:
        about:
          allOf:
          - $ref: '#/components/schemas/MemberAbout'
          description: Present if the member gossips services or other state.
        at:
          description: When the response was produced.
          format: date-time
          type: string
        condition:
          description: The responding node's own condition, one of `connected`, `degraded`, `minority`, `isolated`.
          type: string
        event_id:
          description: The latest event reflected in this response. Pass it as `since` to GET /v1/events.
          type: string
        member:
          allOf:
          - $ref: '#/components/schemas/Member'
          description: The requested member.
        node:
          description: The node that responded.
          type: string
        view_version:
          description: Increases with each change of the view, until the node restarts.
          format: int64
          minimum: 0
          type: integer
      required:
      - node
      - condition
      - view_version
      - event_id
      - at
      - member
      type: object
    MemberKeys:
      properties:
        keys:
          description: Its key IDs, with the primary first. Empty if it did not respond.
          items:
            type: string
          type: array
        name:
          description: The member's name.
          type: string
        problem:
          description: Why a rotation would have to wait for this member.
          type: string
      required:
      - name
      - keys
      type: object
    MemberMeasurements:
      properties:
        lost:
          description: Probes without a direct answer. Links that are known to be broken are left out.
          type: integer
        name:
          description: The member's name.
          type: string
        pause_count:
          description: Number of all pauses.
          type: integer
        pauses:
          description: The 32 longest pauses, oldest first.
          items:
            $ref: '#/components/schemas/Pause'
          type: array
        probes:
          description: Direct UDP probes of members that were not suspected. All counts are halved when this reaches
            65536.
          type: integer
        rtt_p50_ms:
          description: Median round-trip time, accurate to 9%; 0 without samples.
          format: double
          type: number
        rtt_p90_ms:
          description: The 90th percentile.
          format: double
          type: number
        rtt_p99_ms:
          description: The 99th percentile.
          format: double
          type: number
        since:
          description: When its process began to measure.
          format: date-time
          type: string
      required:
      - name
      - since
      - probes
      - lost
      - rtt_p50_ms
      - rtt_p90_ms
      - rtt_p99_ms
      - pauses
      - pause_count
      type: object
    Members:
      properties:
        address_problem:
          description: Why other members cannot reach this node's advertised address, and how to fix it.
          type: string
        at:
          description: When the response was produced.
          format: date-time
          type: string
        condition:
          description: The responding node's own condition, one of `connected`, `degraded`, `minority`, `isolated`.
          type: string
        event_id:
          description: The latest event reflected in this response. Pass it as `since` to GET /v1/events.
          type: string
        members:
          description: The matching members, sorted by name.
          items:
            $ref: '#/components/schemas/Member'
          type: array
        node:
          description: The node that responded.
          type: string
        total:
          description: Number of members in all states, before filtering.
          type: integer
        view_version:
          description: Increases with each change of the view, until the node restarts.
          format: int64
          minimum: 0
          type: integer
      required:
      - node
      - condition
      - view_version
      - event_id
      - at
      - total
      - members
      type: object
    MoveRequest:
      example:
        to: n2
      properties:
        to:
          description: The successor. The default is any candidate.
          type: string
      type: object
    OverrideRequest:
      example:
        nodes:
        - n2
      properties:
        nodes:
          description: The 1 to 16 nodes that may lead.
          items:
            type: string
          type: array
      required:
      - nodes
      type: object
    PartitionGroup:
      properties:
        held:
          description: Number of members covered by the digest.
          type: integer
        nodes:
          description: Nodes with this view, sorted.
          items:
            type: string
          type: array
        own:
          description: This is the responding node's view.
          type: boolean
        sum:
          description: Digest of the members' names, addresses and tags. Nodes with the same view have the same
            digest.
          type: string
      required:
      - sum
      - held
      - own
      - nodes
      type: object
    Partitions:
      properties:
        agree:
          description: All reported digests equal this node's. False if there are other members and none reported
            one.
          type: boolean
        at:
          description: When the response was produced.
          format: date-time
          type: string
        condition:
          description: The responding node's own condition, one of `connected`, `degraded`, `minority`, `isolated`.
          type: string
        failed:
          description: Failed members, which were not asked. Any that are running are across a partition.
          items:
            type: string
          type: array
        groups:
          description: The distinct views, with this node's first, then the most common.
          items:
            $ref: '#/components/schemas/PartitionGroup'
          type: array
        no_digest:
          description: Members that responded without a digest (plain memberlist, or `sync.digest` off).
          items:
            type: string
          type: array
        node:
          description: The node that responded.
          type: string
        not_asked:
          description: Members outside the sample of 512. Their last digest counts if it is less than a minute old.
          type: integer
        silent:
          description: Members that did not respond.
          items:
            type: string
          type: array
        unknown:
          description: Members outside the sample that have no recent digest.
          type: integer
      required:
      - node
      - condition
      - at
      - agree
      - groups
      - silent
      - no_digest
      - failed
      - not_asked
      - unknown
      type: object
    Pause:
      properties:
        at:
          description: When the pause began.
          format: date-time
          type: string
        duration_ms:
          description: Its length, which can be too long by one gossip interval.
          format: double
          type: number
      required:
      - at
      - duration_ms
      type: object
    PendingRelease:
      properties:
        at:
          description: When the session ended.
          format: date-time
          type: string
        attempts:
          description: Claims since the agent started.
          type: integer
        claimed:
          description: In a list, a releaser is working on it.
          type: boolean
        epoch:
          description: The session's epoch.
          format: int64
          minimum: 0
          type: integer
        event_id:
          description: Names the release in every attempt and on every node. It is not a position in the event stream.
          type: string
        id:
          description: The session's ID.
          type: string
        kind:
          description: Either `expired` or `lost` (with its node).
          type: string
        last_error:
          description: Why the last attempt failed.
          type: string
        node:
          description: The node that had the session.
          type: string
        note:
          description: The session's note.
          type: string
        retry_at:
          description: In a list, when its backoff ends.
          format: date-time
          type: string
        yours:
          description: Always true, as in the session's event.
          type: boolean
      required:
      - event_id
      - kind
      - at
      - yours
      - id
      - node
      - epoch
      - attempts
      type: object
    PendingReleases:
      properties:
        node:
          description: The node that responded.
          type: string
        pending:
          description: Number of pending releases, including those not listed.
          type: integer
        releases:
          description: Oldest first. `limit` is 1,000 by default and at most 100,000.
          items:
            $ref: '#/components/schemas/PendingRelease'
          type: array
      required:
      - node
      - pending
      - releases
      type: object
    Present:
      properties:
        advice:
          description: What to do, for people.
          type: string
        at:
          description: When the probe ended. Its result is reused for 2 s.
          format: date-time
          type: string
        finding:
          description: What was found, for people.
          type: string
        result:
          description: One of `answers`, `answers_tcp`, `relayed`, `only_sends`, `replaced`, `stalled`, `stopped`
            and `silent`.
          type: string
      required:
      - at
      - result
      - finding
      - advice
      type: object
    Problem:
      properties:
        detail:
          description: What went wrong in this request.
          type: string
        failed:
          description: After a failed join, the error for each seed.
          items:
            $ref: '#/components/schemas/SeedFailure'
          type: array
        hint:
          description: What to do next.
          type: string
        status:
          description: The HTTP status code.
          type: integer
        title:
          description: A short description of the type.
          type: string
        type:
          description: A stable identifier. See "Errors" in api.md.
          type: string
      required:
      - type
      - title
      - status
      type: object
    Readiness:
      properties:
        condition:
          description: The responding node's own condition, one of `connected`, `degraded`, `minority`, `isolated`.
          type: string
        ready:
          description: The node takes part in the cluster.
          type: boolean
        reason:
          description: Why it is not ready. Only callers with a role see each seed's error.
          type: string
      required:
      - ready
      - reason
      - condition
      type: object
    Readmission:
      properties:
        missing:
          description: The members that have failed, or have not been seen since the restart. The member list may
            lack them.
          items:
            type: string
          type: array
      required:
      - missing
      type: object
    RedeemAnswer:
      properties:
        epoch:
          description: That of the run that has responded.
          type: string
        restarts:
          description: The cluster's name is new to the agent, which starts again. Join once GET /v1/info has another
            `epoch`.
          type: boolean
      required:
      - restarts
      - epoch
      type: object
    RedeemRequest:
      properties:
        code:
          description: The invitation's code.
          type: string
        seeds:
          description: As in a join. One of them must be the issuer.
          items:
            type: string
          type: array
      required:
      - seeds
      - code
      type: object
    ReleaseClaim:
      example:
        lease_ms: 30000
        max: 100
        wait_ms: 10000
      properties:
        lease_ms:
          description: How long they stay claimed; 1 s to 24 h, by default 1 min.
          format: int64
          type: integer
        max:
          description: Claim at most this many; 1 (the default) to 10,000.
          type: integer
        wait_ms:
          description: How long to wait if none is due; up to 10 s.
          format: int64
          type: integer
      type: object
    ReleaseKey:
      properties:
        epoch:
          description: The session's epoch.
          format: int64
          minimum: 0
          type: integer
        id:
          description: The session's ID.
          type: string
      required:
      - id
      - epoch
      type: object
    ReleaseOutcome:
      example:
        done:
        - epoch: 1772359200000
          id: user-42
      properties:
        done:
          description: Releases to remove from the queue.
          items:
            $ref: '#/components/schemas/ReleaseKey'
          type: array
        extend:
          description: Releases that are still in progress.
          items:
            $ref: '#/components/schemas/ReleaseKey'
          type: array
        failed:
          description: Releases to retry after a backoff.
          items:
            $ref: '#/components/schemas/FailedRelease'
          type: array
        lease_ms:
          description: How much longer those stay claimed; 1 s to 24 h, by default 1 min.
          format: int64
          type: integer
      type: object
    ReleaseRequest:
      example:
        number: 9f3c1a
        to: n2
      properties:
        done:
          description: The work is complete, so the missing leader is not reported as a problem.
          type: boolean
        failed:
          description: The work has failed, so the failover counts toward `lead_flapping`. Needs the feature `tasks`.
          type: boolean
        number:
          description: From the hold stream.
          type: string
        to:
          description: The requested successor.
          type: string
        unfenced:
          description: The previous leader could not be fenced. The next leader inherits `previous` and `released`.
          type: boolean
      required:
      - number
      type: object
    ReleaseSelection:
      example:
        ids:
        - user-42
      properties:
        all:
          description: Select all of this node's releases instead.
          type: boolean
        ids:
          description: Select the releases of these sessions.
          items:
            type: string
          type: array
      type: object
    ReleasesChanged:
      properties:
        count:
          description: Number of releases selected.
          type: integer
        unknown:
          description: IDs without a pending release.
          items:
            type: string
          type: array
      required:
      - count
      - unknown
      type: object
    ReleasesUnknown:
      properties:
        unknown:
          description: Releases that are not pending on this node, usually because they were acknowledged before.
          items:
            $ref: '#/components/schemas/ReleaseKey'
          type: array
      required:
      - unknown
      type: object
    ReloadAnswer:
      properties:
        need_a_restart:
          description: Changes that apply at the next start.
          items:
            type: string
          type: array
        taken_over:
          description: Changes that were applied, including a new API certificate.
          items:
            type: string
          type: array
        warnings:
          description: Files that a reload does not apply, such as a keyring that differs from the keys in use.
          items:
            type: string
          type: array
      required:
      - taken_over
      - need_a_restart
      type: object
    ReportedTask:
      properties:
        addresses:
          description: Of a virtual IP, without prefix lengths. The first 4 are compared with other hosts.
          items:
            type: string
          type: array
        blocked:
          description: Why the task waits, in up to 160 bytes. That alone is no problem.
          type: string
        due:
          description: The job's earliest scheduled time for which the program knows of no run.
          format: date-time
          type: string
        failure:
          description: Why its work fails, in up to 160 bytes.
          type: string
        grace:
          description: How long after `due` the job is overdue, unless a run has started.
          type: string
        host_zone:
          description: The time zone of the host, if the schedule names none.
          type: string
        kind:
          description: One of `virtual IP`, `leader`, `job`, `template`, `hook`, `releaser`, and `runner` for the
            task runner itself.
          type: string
        name:
          description: The task's name, which is also that of its lead, if it has one.
          type: string
        own_limit:
          description: The job is overdue by the limit of its last run, if it has had one, and not by `due`.
          type: boolean
        run_times:
          description: A year, a colon, and a hash of the times at which the schedule runs the job in that year.
          type: string
        schedule:
          description: Of a job. Hosts compare it as text, unless they have `run_times` for the same year.
          type: string
        unknown_service:
          description: A service that the task names and that does not exist.
          type: string
      required:
      - name
      - kind
      type: object
    RotateRequest:
      properties:
        force:
          description: Do not wait for members that have failed or left.
          type: boolean
      type: object
    Rotation:
      properties:
        id:
          description: The new key.
          type: string
        members:
          description: How many members use the new key.
          type: integer
        need_keyring:
          description: Members that `force` skipped. They cannot rejoin without a copy of another node's keyring.
          items:
            type: string
          type: array
        resumed:
          description: The key is that of an earlier, unfinished rotation.
          type: boolean
        retired:
          description: The keys that were removed.
          items:
            type: string
          type: array
      required:
      - id
      - resumed
      - retired
      - members
      - need_keyring
      type: object
    Rules:
      properties:
        majority:
          description: The responding node is not in a minority, so it may reach a verdict.
          type: boolean
        patience_ms:
          description: Minimum time from the first accusation to a verdict. If the host refuses packets, `verdict.restart`
            applies.
          format: double
          type: number
        quorum:
          description: Number of witnesses that must confirm; 0 if memberlist decides alone.
          type: integer
        stall_ms:
          description: An earlier silence of this member that has extended `patience_ms`.
          format: double
          type: number
        witnesses:
          description: Members that would probe it, most certain first. Empty if memberlist decides alone or the
            incarnation is unknown.
          items:
            type: string
          type: array
      required:
      - witnesses
      - quorum
      - patience_ms
      - majority
      type: object
    RunAnswer:
      properties:
        run:
          allOf:
          - $ref: '#/components/schemas/LeadRun'
          description: The run that covers the invocation; null if there is none.
          nullable: true
        started:
          description: The caller of `run/start` must execute the command now.
          type: boolean
      required:
      - started
      - run
      type: object
    SeedFailure:
      properties:
        addr:
          description: The address that was tried; empty if the name did not resolve.
          type: string
        error:
          description: Why it failed.
          type: string
        seed:
          description: The seed as given.
          type: string
      required:
      - seed
      - addr
      - error
      type: object
    ServiceAnswer:
      properties:
        at:
          description: When the response was produced.
          format: date-time
          type: string
        condition:
          description: The responding node's own condition, one of `connected`, `degraded`, `minority`, `isolated`.
          type: string
        event_id:
          description: The latest event reflected in this response. Pass it as `since` to GET /v1/events.
          type: string
        frozen_since:
          description: Since when the node has been in a minority or isolated, and relies on its own connections
            to instances. Null otherwise.
          format: date-time
          nullable: true
          type: string
        incomplete:
          description: The node has just joined and may be missing instances. Do not pass this list to a load balancer
            yet.
          type: boolean
        instances:
          description: The matching instances, sorted by node unless `for` is given.
          items:
            $ref: '#/components/schemas/ServiceInstance'
          type: array
        name:
          description: The service's name.
          type: string
        node:
          description: The node that responded.
          type: string
      required:
      - node
      - condition
      - at
      - event_id
      - frozen_since
      - name
      - instances
      type: object
    ServiceCheck:
      properties:
        every:
          description: Check interval. The default is `2s`.
          type: string
        grpc:
          description: A gRPC health endpoint, as `HOST:PORT` or `HOST:PORT/SERVICE`.
          type: string
        headers:
          additionalProperties:
            type: string
          description: Request headers for `http` and `grpc`.
          type: object
        http:
          description: URL that must return an accepted status.
          type: string
        method:
          description: One of `GET` (the default), `HEAD`, `OPTIONS` and `POST`.
          type: string
        status:
          description: Accepted status codes. The default is 2xx.
          items:
            type: integer
          type: array
        tcp:
          description: Host and port that must accept a connection.
          type: string
        timeout:
          description: Check timeout. The default is `1s`.
          type: string
        tls:
          description: Use TLS for `grpc`.
          type: boolean
        tls_allow_expired:
          description: Accept a certificate that has expired or is not valid yet.
          type: boolean
        tls_server_name:
          description: The name to request and verify.
          type: string
        tls_verify:
          description: Verify the server's certificate.
          type: boolean
        ttl:
          description: The longest time between two beats.
          type: string
      type: object
    ServiceCheckAnswer:
      properties:
        name:
          description: The service's name.
          type: string
        serving:
          description: This node's instance is healthy. Fail-open does not count.
          type: boolean
        state:
          description: The instance's state, or `unknown` if there is none.
          type: string
      required:
      - name
      - serving
      - state
      type: object
    ServiceEvent:
      properties:
        addr:
          description: Host and port; empty for a service without a port.
          type: string
        before:
          description: The previous state; absent for a new instance.
          type: string
        fail_open:
          description: Gets traffic only because no instance is healthy.
          type: boolean
        gone:
          description: The instance no longer exists.
          type: boolean
        host:
          description: The host part of `addr`, if that is a host name.
          type: string
        id:
          description: Identifies the instance on its node. It defaults to the service's name.
          type: string
        name:
          description: The service's name.
          type: string
        node:
          description: The node that runs it.
          type: string
        protocol:
          description: Is `udp` for a UDP service, and absent for TCP.
          type: string
        reason:
          description: Why it is in this state.
          type: string
        served:
          description: It got traffic before the change.
          type: boolean
        serving:
          description: It gets traffic.
          type: boolean
        since:
          description: When it entered this state, by its node's clock. For `lost` and `unwatched`, by the responding
            node's.
          format: date-time
          type: string
        state:
          description: One of `starting`, `passing`, `warning`, `failing`, `draining`, as its node reports; or `lost`
            or `unwatched` if that node is gone.
          type: string
        tags:
          additionalProperties:
            type: string
          description: The instance's key-value pairs.
          type: object
        until:
          description: When its drain ends or its TTL check expires.
          format: date-time
          type: string
        weight:
          description: Share of the traffic, 0 to 255.
          type: integer
      required:
      - name
      - node
      - addr
      - state
      - since
      - serving
      - weight
      - tags
      - served
      type: object
    ServiceInstance:
      properties:
        addr:
          description: Host and port; empty for a service without a port.
          type: string
        fail_open:
          description: Gets traffic only because no instance is healthy.
          type: boolean
        host:
          description: The host part of `addr`, if that is a host name.
          type: string
        id:
          description: Identifies the instance on its node. It defaults to the service's name.
          type: string
        node:
          description: The node that runs it.
          type: string
        protocol:
          description: Is `udp` for a UDP service, and absent for TCP.
          type: string
        reason:
          description: Why it is in this state.
          type: string
        serving:
          description: It gets traffic.
          type: boolean
        since:
          description: When it entered this state, by its node's clock. For `lost` and `unwatched`, by the responding
            node's.
          format: date-time
          type: string
        state:
          description: One of `starting`, `passing`, `warning`, `failing`, `draining`, as its node reports; or `lost`
            or `unwatched` if that node is gone.
          type: string
        tags:
          additionalProperties:
            type: string
          description: The instance's key-value pairs.
          type: object
        until:
          description: When its drain ends or its TTL check expires.
          format: date-time
          type: string
        weight:
          description: Share of the traffic, 0 to 255.
          type: integer
      required:
      - node
      - addr
      - state
      - since
      - serving
      - weight
      - tags
      type: object
    ServiceNames:
      properties:
        services:
          description: The IDs of the affected instances.
          items:
            type: string
          type: array
      required:
      - services
      type: object
    ServiceRegistration:
      example:
        checks:
        - http: http://127.0.0.1:8080/healthz
        name: web
        port: 8080
      properties:
        address:
          description: An IP address or a host name. The default is the node's address.
          type: string
        checks:
          description: Up to 16 health checks. They may only target localhost, this host's IP addresses and `services.networks`.
          items:
            $ref: '#/components/schemas/ServiceCheck'
          type: array
        fail:
          description: Consecutive failures needed to become unhealthy. The default is 3.
          type: integer
        id:
          description: Identifies the instance on this node. The default is the name.
          type: string
        min_healthy:
          description: How many healthy instances the service needs in the whole cluster; 0 selects the default.
          type: integer
        name:
          description: 1 to 63 letters, digits, dashes and underscores.
          type: string
        none:
          description: What to list when no instance is healthy; `empty` (the default) lists none, and `all` fails
            open.
          type: string
        pass:
          description: Consecutive successes needed to become healthy. The default is 2.
          type: integer
        port:
          description: The service's port. The default is none.
          type: integer
        protocol:
          description: Either `tcp` (the default) or `udp`.
          type: string
        remove_after:
          description: Deregister the instance after it has failed or waited for its first beat for this duration.
            The default is never.
          type: string
        tags:
          description: A map, or a list of `KEY` and `KEY=VALUE`. All members can read them.
          oneOf:
          - additionalProperties:
              type: string
            type: object
          - items:
              type: string
            type: array
        weight:
          description: Share of the traffic, 0 to 255. The default is 100, and 0 means no traffic.
          type: integer
      required:
      - name
      type: object
    ServiceStatus:
      properties:
        draining:
          description: Instances that are drained.
          type: integer
        fail_open:
          description: Gets traffic only because no instance is healthy.
          type: boolean
        healthy:
          description: Instances that are healthy and get traffic.
          type: integer
        name:
          description: The service's name.
          type: string
        total:
          description: Number of instances. Those of members that have left count only while they are healthy.
          type: integer
        unhealthy:
          allOf:
          - $ref: '#/components/schemas/UnhealthyInstances'
          description: The other instances; absent if there are none.
      required:
      - name
      - total
      - healthy
      - draining
      type: object
    ServiceSummary:
      properties:
        fail_open:
          description: Gets traffic only because no instance is healthy.
          type: boolean
        name:
          description: The service's name.
          type: string
        not_serving:
          description: The other instances.
          items:
            $ref: '#/components/schemas/ServiceInstance'
          type: array
        'on':
          description: Nodes whose instances get traffic.
          items:
            type: string
          type: array
        serving:
          description: Number of instances that get traffic.
          type: integer
        total:
          description: Number of instances.
          type: integer
        warning:
          description: Number of serving instances in the `warning` state.
          type: integer
      required:
      - name
      - total
      - serving
      - 'on'
      - not_serving
      type: object
    ServicesAnswer:
      properties:
        at:
          description: When the response was produced.
          format: date-time
          type: string
        condition:
          description: The responding node's own condition, one of `connected`, `degraded`, `minority`, `isolated`.
          type: string
        event_id:
          description: The latest event reflected in this response. Pass it as `since` to GET /v1/events.
          type: string
        frozen_since:
          description: Since when the node has been in a minority or isolated, and relies on its own connections
            to instances. Null otherwise.
          format: date-time
          nullable: true
          type: string
        incomplete:
          description: The node has just joined and may be missing instances. Do not pass this list to a load balancer
            yet.
          type: boolean
        node:
          description: The node that responded.
          type: string
        services:
          description: One summary per service.
          items:
            $ref: '#/components/schemas/ServiceSummary'
          type: array
      required:
      - node
      - condition
      - at
      - event_id
      - frozen_since
      - services
      type: object
    Session:
      properties:
        epoch:
          description: When the session was last opened, in Unix milliseconds. It increases with each open.
          format: int64
          minimum: 0
          type: integer
        id:
          description: The session's ID.
          type: string
        idle_since:
          description: When it became idle. Only the owner reports it.
          format: date-time
          type: string
        last_beat:
          description: Time of the last keepalive. Only the owner reports it.
          format: date-time
          type: string
        left_ms:
          description: Time until expiry. Only the owner reports it.
          format: int64
          type: integer
        node:
          description: The node that owns it.
          type: string
        note:
          description: The note given when it was opened.
          type: string
        opened:
          description: When it was opened.
          format: date-time
          type: string
        ttl_ms:
          description: Its TTL.
          format: int64
          type: integer
      required:
      - id
      - node
      - epoch
      - opened
      - ttl_ms
      type: object
    SessionBatch:
      example:
        sessions:
        - id: user-42
          ttl_ms: 30000
        - id: user-43
          ttl_ms: 30000
      properties:
        sessions:
          description: The sessions to open or update.
          items:
            $ref: '#/components/schemas/SessionRequest'
          type: array
      required:
      - sessions
      type: object
    SessionBeats:
      example:
        active:
        - user-42
        ids:
        - user-42
        - user-43
      properties:
        active:
          description: Those whose clients were active.
          items:
            type: string
          type: array
        ids:
          description: Sessions to keep alive.
          items:
            type: string
          type: array
      required:
      - ids
      type: object
    SessionEpochs:
      properties:
        epochs:
          description: The sessions' epochs, in the order of the request.
          items:
            format: int64
            minimum: 0
            type: integer
          type: array
        node:
          description: The node that responded.
          type: string
      required:
      - node
      - epochs
      type: object
    SessionEvent:
      properties:
        at:
          description: When it happened.
          format: date-time
          type: string
        epoch:
          description: The session's epoch.
          format: int64
          minimum: 0
          type: integer
        event_id:
          description: Pass it as `since` or Last-Event-ID to resume.
          type: string
        id:
          description: The session's ID.
          type: string
        kind:
          description: One of `opened`, `idle`, `active`, `expired`, `closed`, `lost` (its node was unreachable),
            `moved` (opened elsewhere), or `events_lost` (the stream has a gap).
          type: string
        lost:
          description: For `events_lost`, the number of missed events if known.
          format: int64
          minimum: 0
          type: integer
        node:
          description: The session's node.
          type: string
        note:
          description: The session's note.
          type: string
        yours:
          description: The session has ended, and this node's consumer must release its resources.
          type: boolean
      required:
      - event_id
      - kind
      - at
      type: object
    SessionIDs:
      example:
        ids:
        - user-42
        - user-43
      properties:
        ids:
          description: Sessions to close.
          items:
            type: string
          type: array
      required:
      - ids
      type: object
    SessionRenewal:
      properties:
        reopen:
          description: Always absent.
          items:
            type: string
          type: array
        unconfirmed:
          description: The node has renewed the sessions, but has no majority, so the other members may have released
            them.
          type: boolean
        unknown:
          description: IDs to open again. They are not open on this node, or need a new epoch.
          items:
            type: string
          type: array
      required:
      - unknown
      type: object
    SessionRequest:
      example:
        id: user-42
        idle_ms: 300000
        note: room 7
        ttl_ms: 30000
      properties:
        id:
          description: 1 to 128 bytes. A client keeps its ID when it reconnects to another node.
          type: string
        idle_ms:
          description: It becomes idle after this long without activity. The default is never.
          format: int64
          type: integer
        note:
          description: Up to 256 bytes for the release program.
          type: string
        ttl_ms:
          description: The session expires after this long without a keepalive; 1 s to 30 days.
          format: int64
          type: integer
      required:
      - id
      - ttl_ms
      type: object
    SessionsAnswer:
      properties:
        next:
          description: Set if `limit` has cut the list short. Pass it as `after` to get the next page.
          type: string
        node:
          description: The node that responded.
          type: string
        sessions:
          description: Sorted by ID.
          items:
            $ref: '#/components/schemas/Session'
          type: array
      required:
      - node
      - sessions
      type: object
    SessionsUnknown:
      properties:
        unknown:
          description: IDs that are not open on this node.
          items:
            type: string
          type: array
      required:
      - unknown
      type: object
    StartRunRequest:
      example:
        run: '2026-12-25'
        term: 1798201796
      properties:
        age:
          description: How long ago this invocation began.
          type: string
        attempt:
          description: Attempt n+1 repeats attempt n if that failed or was interrupted. The default is 1.
          type: integer
        keep:
          description: An unnamed run covers all invocations that began until this long after its end.
          type: string
        overdue:
          description: Report a problem if the next run does not start within this time.
          type: string
        run:
          description: Names the run, in up to 128 bytes. The voters never repeat a name of the same lead. An RFC
            3339 time is refused before that time (409 `lead-run-too-early`), and when it is older than all remembered
            times (410 `lead-run-too-old`).
          type: string
        term:
          description: The leader's fencing token. With 0 nothing is written, and the response only has the covering
            run.
          format: int64
          minimum: 0
          type: integer
      type: object
    Statement:
      properties:
        after_ms:
          description: Time since the case began.
          format: double
          type: number
        at:
          description: When this node learned of it.
          format: date-time
          type: string
        by:
          description: The member that reported it.
          type: string
        late:
          description: It arrived after the case had ended.
          type: boolean
      required:
      - by
      - at
      - after_ms
      - late
      type: object
    Status:
      properties:
        at:
          description: When the response was produced.
          format: date-time
          type: string
        cluster:
          description: The cluster's name; empty if it has none.
          type: string
        headline:
          description: The incidents in one line. Absent unless links are faulty or members have failed.
          type: string
        incidents:
          description: Faults between groups, then groups of failed members, then what is still unknown.
          items:
            $ref: '#/components/schemas/Incident'
          type: array
        leads:
          description: As in GET /v1/leads.
          items:
            $ref: '#/components/schemas/Lead'
          type: array
        members:
          allOf:
          - $ref: '#/components/schemas/Counts'
          description: Number of members in each state.
        node:
          description: The node that responded.
          type: string
        ok:
          description: All live members have reported, and every problem is only advice.
          type: boolean
        pending_releases:
          description: Ended sessions that no releaser has acknowledged, on the reporting members.
          type: integer
        problems:
          description: Sorted by severity, worst first.
          items:
            $ref: '#/components/schemas/StatusProblem'
          type: array
        reporting:
          description: Number of members whose reports are included.
          type: integer
        services:
          description: All services, sorted by name.
          items:
            $ref: '#/components/schemas/ServiceStatus'
          type: array
        sessions:
          description: Open sessions on the reporting members.
          type: integer
        summary:
          description: One line for people.
          type: string
        tasks:
          description: The declared leads, virtual IPs, jobs and templates, sorted by name.
          items:
            $ref: '#/components/schemas/TaskStatus'
          type: array
        voters:
          description: As in GET /v1/leads.
          items:
            $ref: '#/components/schemas/Voter'
          type: array
      required:
      - node
      - cluster
      - at
      - ok
      - summary
      - problems
      - members
      - reporting
      - services
      - leads
      - voters
      - tasks
      - sessions
      - pending_releases
      type: object
    StatusProblem:
      properties:
        args:
          additionalProperties:
            type: string
          description: Details, which depend on the code.
          type: object
        code:
          description: Identifies the kind of problem. Later releases add codes.
          type: string
        command:
          description: The shell command to run next.
          type: string
        message:
          description: The problem in words.
          type: string
        nodes:
          description: The members that have or report the problem.
          items:
            type: string
          type: array
        run_on:
          description: The member on which to run the command; absent if any will do.
          type: string
        severity:
          description: One of `critical`, `warning`, `unknown`, `advice`.
          type: string
        subject:
          description: The affected member, service, lead or file.
          type: string
      required:
      - code
      - severity
      - nodes
      - message
      - command
      type: object
    Step:
      properties:
        at:
          description: When this node learned of it.
          format: date-time
          type: string
        kind:
          description: The kind of the journal entry that dates the step.
          type: string
        text:
          description: What happened, for people.
          type: string
      required:
      - at
      - kind
      - text
      type: object
    Tags:
      properties:
        tags:
          additionalProperties:
            type: string
          description: All tags of this node.
          type: object
      required:
      - tags
      type: object
    TagsRequest:
      example:
        remove:
        - zone
        set:
          role: web
      properties:
        remove:
          description: Keys to remove. A missing key is not an error.
          items:
            type: string
          type: array
        set:
          additionalProperties:
            type: string
          description: Tags to set.
          type: object
      type: object
    TargetGroup:
      properties:
        labels:
          additionalProperties:
            type: string
          description: Has `__meta_heartbeat_node`, `__meta_heartbeat_state`, `__meta_heartbeat_tag_KEY`, and for
            instances `__meta_heartbeat_service`, `__meta_heartbeat_service_id` and `__meta_heartbeat_service_protocol`.
            Invalid characters in tag keys become underscores. If keys then collide, the one that needed no change
            wins, or else the first in sort order. A tag without a value also sets `__meta_heartbeat_tagpresent_KEY`
            to `true`.
          type: object
        targets:
          description: One host and port.
          items:
            type: string
          type: array
      required:
      - targets
      - labels
      type: object
    TaskHost:
      properties:
        node:
          description: The member's name.
          type: string
        reason:
          description: Why it is not a candidate, or cannot do the work. Absent if it can.
          type: string
      required:
      - node
      type: object
    TaskReport:
      example:
        source: mailer
        tasks:
        - blocked: the queue is paused
          kind: leader
          name: mailer
      properties:
        source:
          description: Identifies the program, in up to 256 bytes. A report replaces the previous one of its source.
          type: string
        stopped:
          description: The program is exiting on request.
          type: boolean
        tasks:
          description: All tasks of the source. An empty list withdraws them.
          items:
            $ref: '#/components/schemas/ReportedTask'
          type: array
      required:
      - source
      - tasks
      type: object
    TaskStatus:
      properties:
        hosts:
          description: The hosts that have declared it.
          items:
            $ref: '#/components/schemas/TaskHost'
          type: array
        kind:
          description: One of `virtual IP`, `leader`, `job` and `template`.
          type: string
        name:
          description: The task's name.
          type: string
        served:
          description: The lead has a working leader, the job is not overdue and its last run has not failed, or
            the template is current on every host that runs it.
          type: boolean
      required:
      - name
      - kind
      - served
      - hosts
      type: object
    UnhealthyInstance:
      properties:
        node:
          description: The instance's node.
          type: string
        reason:
          description: Why it is in that state.
          type: string
        state:
          description: As in GET /v1/services/{name}.
          type: string
      required:
      - node
      - state
      type: object
    UnhealthyInstances:
      properties:
        instances:
          description: The first 8, by node.
          items:
            $ref: '#/components/schemas/UnhealthyInstance'
          type: array
      required:
      - instances
      type: object
    Vitals:
      properties:
        at:
          description: When the response was produced.
          format: date-time
          type: string
        condition:
          description: The responding node's own condition, one of `connected`, `degraded`, `minority`, `isolated`.
          type: string
        health_score:
          description: Lifeguard's local health multiplier; 0 is best.
          type: integer
        kind:
          description: Always `vitals`.
          type: string
        rtt_ms:
          additionalProperties:
            format: double
            nullable: true
            type: number
          description: Round-trip times by member that are new, or have changed by more than 25% and 0.5 ms. Null
            removes one. An event has at most 1000, and the rest follow in the next. The filters `state` and `name`
            apply.
          type: object
      required:
      - kind
      - at
      - condition
      - health_score
      - rtt_ms
      type: object
    Voter:
      properties:
        answers:
          description: It responded to this query.
          type: boolean
        leads:
          description: It is the Raft leader.
          type: boolean
        name:
          description: The member's name.
          type: string
        reason:
          description: Why it cannot vote, and how to fix that.
          type: string
      required:
      - name
      - answers
      - leads
      type: object
    VotersRequest:
      example:
        gone:
        - n4
        lease: 10s
        names:
        - n1
        - n2
        - n3
        new: true
      properties:
        gone:
          description: With `new`, former voters that will never return.
          items:
            type: string
          type: array
        lease:
          description: With `new`, the lease duration, `3s` to `10m`.
          type: string
        names:
          description: The 1, 3 or 5 voters.
          items:
            type: string
          type: array
        new:
          description: Bootstrap a new group. Rejected while an earlier group may still be able to decide.
          type: boolean
        previous_lease:
          description: With `new`, the longest lease that earlier voters granted, `1s` to `10m`. The new voters
            wait out this or the longest that a member remembers. With `gone`, if no member remembers any, the default
            is `10m`.
          type: string
      required:
      - names
      type: object
    Why:
      properties:
        at:
          description: When the response was produced.
          format: date-time
          type: string
        case:
          allOf:
          - $ref: '#/components/schemas/Case'
          description: The latest accusation and its outcome, if any.
        condition:
          description: The responding node's own condition, one of `connected`, `degraded`, `minority`, `isolated`.
          type: string
        detector:
          description: The failure detector, `verdicts` or `memberlist`.
          type: string
        evidence:
          description: Journal entries about the member, oldest first.
          items:
            $ref: '#/components/schemas/JournalEntry'
          type: array
        journal_since:
          description: Start of the journal about this member. Earlier events are not included.
          format: date-time
          type: string
        member:
          allOf:
          - $ref: '#/components/schemas/Member'
          description: Absent if only the journal knows the member.
        name:
          description: The member being explained.
          type: string
        node:
          description: The node that responded.
          type: string
        present:
          allOf:
          - $ref: '#/components/schemas/Present'
          description: The result of a probe for this request. Absent if the member is alive, or the node could
            not probe it.
        rules:
          allOf:
          - $ref: '#/components/schemas/Rules'
          description: How an accusation would be judged now. Absent if `member` is.
        steps:
          description: The member's latest episode, oldest first. Absent if there is none.
          items:
            $ref: '#/components/schemas/Step'
          type: array
        story:
          description: A human-readable explanation, one statement per line. The first gives the state and its cause.
          items:
            type: string
          type: array
      required:
      - node
      - condition
      - at
      - name
      - detector
      - journal_since
      - story
      - evidence
      type: object
  securitySchemes:
    token:
      description: Required if the agent has an api.token_file.
      scheme: bearer
      type: http
