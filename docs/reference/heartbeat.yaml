# Configuration of the heartbeat agent: every setting with its default.
#
# A line "#key: value", with no space after the #, shows a setting's default in
# the lan profile. To change it, remove the # and edit the value.
#
# Each setting can also be given as an environment variable
# (HEARTBEAT_PROBE_INTERVAL=500ms) or as a flag (--set probe.interval=500ms).
# Flags override variables, variables override this file, and this file
# overrides the profile. "heartbeat config check FILE" reports errors with line
# and column. "heartbeat config show" prints each effective value and its source.
#
# Never put keys or tokens here, in variables or in flags. Settings name the
# files that hold them, and only the owner may be able to read those files.
#
# [reload] marks settings that "heartbeat reload" or SIGHUP applies to a running
# agent. All others need a restart.
#
# Durations have a unit: 500ms, 2s, 1m30s, 1 minute, 3d. A path may begin with ~/.

# Set of defaults for the other settings. Use lan for one site (round trips
# below 100 ms), wan for several sites, and local for processes on one host. Use
# the same profile on all nodes: mismatched timeouts cause false positives.
# Allowed: lan, wan or local.
#profile: lan

node:
  # The node's name, unique in the cluster. If two hosts use the same name, the
  # later one is rejected. "." and ".." are not valid names. Default: the host's
  # name.
  # Allowed: 1 to 128 bytes without spaces, slashes and control characters.
  #name: node1

  # Key=value pairs that all members see. Use them for a role or a zone; keys
  # and values are text. Keep them small: they are sent with the node's
  # membership messages, and each change is gossiped to the whole cluster.
  # Allowed: 512 bytes in total, encoded. [reload]
  #tags: {}

  # Declare that this node is expected to vanish, like a spot instance. Its
  # failure is still an event, but no problem in status. It is forgotten 5
  # minutes after it has failed or left, and blocks a key rotation only until
  # then. Members see it as the tag heartbeat.ephemeral=true.
  #ephemeral: false

  # Unless node.name is set, use the name that is saved in data_dir instead of
  # the host's name. A recreated container then keeps its vote and its state, so
  # the container image turns this on. Leave it off where data_dir is copied, as
  # in a machine image: all copies would claim one name.
  #keep_name: false

  # Keep tags that were set through the API across restarts. If false, every
  # start begins with node.tags alone. Use false for tags such as role=primary,
  # which must not outlive a crash.
  #save_tags: true

cluster:
  # Name of the cluster; nodes with a different name are rejected. This prevents
  # accidental merges, for example of staging and production on one network. It
  # is not a security measure: use encryption for that. A non-empty name adds
  # its length plus 2 bytes to each packet and stream. To change it without a
  # split, use cluster.accept_name.
  # Allowed: at most 255 bytes.
  #name: ""

  # A second cluster name to accept while the cluster is renamed. Rename it in
  # three rolling restarts: set this to the new name; then set cluster.name to
  # the new name and this to the old one; then remove this. If the old name is
  # empty, set cluster.accept_unnamed in the second step instead.
  # Allowed: at most 255 bytes.
  #accept_name: ""

  # Also accept nodes without a cluster name while the cluster is given one. See
  # cluster.accept_name. Any unnamed cluster with the same key can merge with
  # this one while this is true.
  #accept_unnamed: false

  # Addresses to join the cluster through. Any running members work; two or
  # three on different hosts are enough. The agent retries with backoff until
  # one responds, and resolves names on every attempt. Seeds also heal a split
  # cluster whose members have changed address (heal.interval). A name that
  # starts with _ or srv: is looked up as SRV records:
  # _heartbeat._udp.example.com, srv:heartbeat.internal. A seed without a port
  # uses network.port, and then 7946 if no other node listens there. A file:path
  # seed names a file of seeds, one per line, which is read again on every
  # attempt. The spellings dns+host:port, dnssrv+name and dnssrvnoa+name of
  # Grafana's products work too.
  # Allowed: host, host:port, [v6]:port, srv:name or file:path, at most 64.
  # [reload]
  #seeds: []

network:
  # Address or interface to listen on. It applies to UDP and TCP: an IPv4 or
  # IPv6 address, 0.0.0.0, "::" (which includes IPv4), or an interface name,
  # whose first suitable address is used. By default (auto, in the agent's
  # settings), the node listens on all IPv4 and IPv6 addresses.
  #bind: auto

  # UDP and TCP port for gossip; 0 picks a free port. Both protocols must be
  # open between all members. A free port is useful in tests.
  # Allowed: 0 to 65535.
  #port: 7946

  # IP address or host name to advertise, if it differs from the bind address.
  # Set it behind NAT or in a container. A name is resolved once, at the start.
  # If empty, the node advertises the bind address. Bound to a wildcard, it
  # advertises the address of its last run, or the one on the route to its
  # seeds, or a private address of the host. It follows changes of the host's
  # address: it leaves and rejoins at the new one.
  #advertise: ""

  # Port advertised to other members; 0 means the bound port. Use it with
  # network.advertise.
  # Allowed: 0 to 65535.
  #advertise_port: 0

  # Networks that member addresses must belong to. This applies to the node's
  # own address too. Empty allows all. The list keeps unknown hosts and mistyped
  # addresses out of the member table; if too narrow, it rejects real members.
  # Allowed: networks such as 10.0.0.0/8 and fd00::/8.
  #allowed: []

  # Maximum number of inbound TCP streams. A higher limit lets more nodes join
  # through this one at once. Each stream uses a file descriptor and buffer
  # memory.
  # Allowed: 8 to 65536.
  #max_streams: 256

  # Timeout for a TCP dial and for a whole exchange. A shorter timeout gives up
  # on dead peers sooner; a longer one suits slow links and large clusters.
  # Allowed: 100ms to 10m.
  #stream_timeout: 10s

probe:
  # Time between probes sent by this node. Probes alternate between the node's
  # ring neighbor and all members in random order, so each member is probed once
  # per interval on average, and almost always within two. A shorter interval
  # detects crashes sooner and costs more packets (2 per probe). It also
  # shortens the suspicion timeout, so too short a value causes false positives.
  # Allowed: 10ms to 1h.
  #interval: 1s

  # Time to wait for a direct probe before sending indirect probes. Set it well
  # above the 99th percentile of the round-trip time. A shorter timeout costs
  # more packets. At half of probe.interval or more, indirect responses arrive
  # too late to count, and another node's crash makes this node consider itself
  # slow. Must be less than probe.interval.
  # Allowed: 1ms to 1h.
  #timeout: 400ms

  # Number of members asked to probe indirectly after a direct probe times out.
  # More tolerate more packet loss, at up to 4 packets each.
  # Allowed: 0 to 64.
  #indirect: 3

  # Disable the TCP probe that accompanies indirect probes. If true, a node
  # whose UDP is blocked is declared failed. If false, it stays alive, but
  # receives updates late.
  #disable_tcp: false

  # Maximum factor by which a slow node lengthens its probes; 1 disables this.
  # This is Lifeguard's local health multiplier. A higher value is more tolerant
  # of slow hosts, which then detect crashes later.
  # Allowed: 1 to 64.
  #awareness_max: 8

suspicion:
  # Minimum suspicion timeout, in units of log10(N) probe intervals; for a
  # frozen or cut-off host, raise verdict.silence instead. N counts as at least
  # 10. The minimum applies once suspicion.mult - 2 other members also accuse
  # the suspect. A higher value gives slow members more time to refute, and
  # delays verdicts that have no quorum of witnesses.
  # Allowed: 1 to 64.
  #mult: 4

  # Maximum suspicion timeout, as a multiple of the minimum. It applies while no
  # other member confirms the suspicion (Lifeguard). A higher value protects
  # better against one slow accuser; a lower value detects crashes sooner in
  # small clusters. 1 disables the extension.
  # Allowed: 1 to 64.
  #max_timeout_mult: 6

# Failure detector: verdicts (a quorum of witnesses) or memberlist (memberlist
# alone). With verdicts, selected members probe a suspect and confirm the
# failure, and memberlist is the slower fallback. A failure that only memberlist
# reports is held back until this node's own probes fail too. Use the same value
# on all nodes, because only nodes with verdicts act as witnesses. See
# docs/start/how-it-works.md.
# Allowed: verdicts or memberlist.
#detector: verdicts

verdict:
  # How long a host must be silent before it is declared failed; the lan default
  # tolerates a freeze of 4.5 s. It counts from the member's last packet that
  # arrived anywhere. Allow 1.5 probe intervals more than the longest freeze or
  # network outage. A longer value delays hooks and the release of sessions
  # after a power loss, but not the unreachable signal, on which service
  # discovery acts.
  # Allowed: 1ms to 1h.
  #silence: 6.2s

  # Time from the first accusation to a verdict on a stalled process, 0 = about
  # as long as memberlist waits. A process is stalled when its host accepts TCP
  # connections and it does not reply. With the lan profile, 0 means 5s for up
  # to 10 nodes and 9s for 100. Longer tolerates longer pauses and detects a
  # hung process later; it does not delay the detection of a crash or a power
  # loss. A stalled process never gets less time than a silent host.
  # Allowed: 0s to 1h.
  #stall: 0s

  # Time from the first accusation to a verdict when the member's host refuses
  # packets; 0 means no wait. A host refuses packets when it is up and its agent
  # is not running. An agent that restarts within this time is not declared
  # failed; process crashes are detected this much later.
  # Allowed: 0s to 1h.
  #restart: 500ms

  # How long a flapping member must go without an accusation before it is alive
  # again; 0 disables probation. A member is flapping if it fails again within
  # ten times this period after returning. It stays failed during probation even
  # if it responds. The period doubles if it flaps again, and for a widely
  # accused member that refutes but answers few pings. A longer period damps
  # flapping more and delays recovery.
  # Allowed: 0s to 1h.
  #probation: 30s

gossip:
  # Time between gossip rounds. A shorter interval spreads updates faster and
  # sends more packets while there are updates. It costs little when idle.
  # Allowed: 1ms to 1h.
  #interval: 200ms

  # Number of members that receive each gossip round (the fanout). More spread
  # updates faster and cost more packets.
  # Allowed: 1 to 64.
  #nodes: 3

  # How long failed members still receive gossip. This lets a member refute a
  # false positive. After this time memberlist forgets the member, but it stays
  # in this node's view. A longer time helps members recover; a shorter one
  # saves packets to dead hosts.
  # Allowed: 0s to 24h.
  #to_the_dead: 30s

  # Transmissions of each update, in units of log10(N+1). A higher value is more
  # reliable under packet loss and sends proportionally more bytes.
  # Allowed: 1 to 64.
  #retransmit_mult: 4

  # Maximum UDP payload in bytes. Larger packets carry more updates. Above the
  # path MTU minus 28 (IPv4) or 48 (IPv6), they are fragmented and lost more
  # often. The minimum fits a member with the longest name and the largest tags.
  # Values above 7915 act as 7915, because memberlist could otherwise lose
  # pings.
  # Allowed: 1024 to 65507.
  #packet_size: 1400

  # LZW compression of messages. It costs CPU time, and saves bytes only when
  # many updates are gossiped at once. Every node accepts both forms.
  #compression: false

  # Maximum number of received messages waiting to be handled. Further messages
  # are dropped. A deeper queue absorbs larger bursts and uses more memory.
  # Allowed: 16 to 1048576.
  #queue_depth: 1024

sync:
  # Send a digest of the view with each ack, and exchange state when digests
  # differ. This is anti-entropy: nodes whose views stay different synchronize
  # within seconds. The digest adds about 11 bytes. Members without this
  # setting, including plain memberlist, ignore it.
  #digest: true

  # Time between full state exchanges (push/pull); 0 disables them. An exchange
  # with a random member repairs missed gossip, and sends the member table both
  # ways over TCP. With sync.digest it is a safety net that runs only after this
  # long without an exchange; above 32 members the interval is scaled by N/32 to
  # keep the cost constant. Without sync.digest it is the only repair: set 30s
  # (1m in the wan profile), which memberlist scales logarithmically above 32
  # members.
  # Allowed: 0s to 24h.
  #interval: 10m

heal:
  # Mean time between the cluster's attempts to reconnect to failed members and
  # seeds; 0 disables healing. Each of n connected nodes tries with probability
  # 1/n per interval, so this is the mean time to notice that a partition has
  # ended. The members that failed last are tried first. An unsuccessful attempt
  # costs one or two packets at any cluster size. With 0, a split cluster stays
  # split until you join the sides. Other values must be at least 10ms.
  # Allowed: 0s to 1h.
  #interval: 1s

members:
  # How long a member must be failed before another address can use its name; 0
  # means immediately. With 0, a replacement host or container can join as soon
  # as the old one has failed. A longer time protects the name of a partitioned
  # member, but a replacement that joins too early is ignored until the next
  # state exchange.
  # Allowed: 0s to 24h.
  #reclaim_after: 0s

  # Maximum number of members. Further members are rejected, which limits the
  # memory that forged joins can use.
  # Allowed: 2 to 1048576.
  #max: 16384

  # How long a failed member stays in the view. Reconnection attempts continue
  # for this long, so a longer time lets a host rejoin automatically after a
  # longer outage. A node without a majority keeps the member.
  # Allowed: 1m to 365d.
  #forget_failed: 72h

  # How long a member that left stays in the view. One that was only stopped
  # stays for members.forget_failed if that is longer.
  # Allowed: 1m to 365d.
  #forget_left: 24h

boards:
  # Memory limit for the gossiped state of all members, such as their services.
  # Each member's state is called its board. Above the limit the largest boards
  # are dropped, so that one member cannot crowd out the others.
  # Allowed: 1048576 to 1073741824.
  #max_bytes: 67108864

services:
  # Networks in which service instances may be probed, such as those of
  # containers. This node probes an instance there when the instance's agent is
  # gone, and checks registered through the API may target them. Empty allows
  # only the address of the instance's host. An address must mean the same
  # container on every node.
  # Allowed: networks such as 10.88.0.0/16.
  #networks: []

  # Directory of this host's service definitions; empty disables it. Each .yaml
  # file defines one or more services. The agent runs their health checks and
  # gossips the results. The default directory does not have to exist. The
  # configuration file can also list definitions itself, under
  # services.instances.
  # [reload]
  #dir: /etc/heartbeat/services

sessions:
  # Maximum number of client sessions on this node. Further sessions are
  # rejected.
  # Allowed: 0 to 1048576.
  #max: 100000

  # Delay from the verdict on an unreachable host until its sessions are
  # released. A host that returns sooner keeps them. A longer grace rides out
  # longer outages, and frees a dead host's resources later. The replicas apply
  # it, so set it on every node.
  # Allowed: 0s to 1h.
  #grace: 10s

  # Number of pending releases at which this node refuses new sessions. Leave
  # room for the sessions of a failed node. 0 disables the queue, so that
  # releases are only events.
  # Allowed: 0 to 1048576.
  #max_pending: 250000

  # How long a release waits in a cluster without a releaser; 0 means no limit.
  # It is then dropped, counted and logged. No release is dropped for its age if
  # a releaser has run within 7 days.
  # Allowed: 0s to 365d.
  #retention: 72h

events:
  # Number of recent events kept for watchers. A larger buffer lets a slow or
  # disconnected watcher catch up, and uses more memory.
  # Allowed: 16 to 1048576.
  #buffer: 4096

  # How long events are kept in data_dir, for "heartbeat events --since"; 0
  # disables the event history.
  # Allowed: 0s to 87600h.
  #max_age: 720h

  # Size limit of the event history's file. The oldest events are removed first.
  # Lowering the limit does not shrink an existing file.
  # Allowed: 2097152 to 1073741824.
  #max_bytes: 67108864

journal:
  # Number of recent journal entries kept. At most 64 are about any one member.
  # A larger journal can explain older failures, and uses more memory.
  # Allowed: 64 to 1048576.
  #size: 8192

encryption:
  # Accept unencrypted messages while migrating to encryption. Migrate a running
  # cluster in three rolling restarts: add a keyring with this setting and
  # encryption.send_plain, then remove send_plain, then remove accept_plain. A
  # message that no key decrypts is treated as plaintext, so forged messages are
  # accepted while this is true.
  #accept_plain: false

  # Send unencrypted messages while migrating to encryption. Requires
  # encryption.accept_plain. Anyone on the network can read this node's messages
  # while this is true.
  #send_plain: false

  # File with the gossip encryption keys, or none; by default, own-keyring.json
  # in data_dir. A cluster's first agent generates that file, and the others get
  # it with "heartbeat invite". A file of your own needs mode 0600 and the same
  # first key on all nodes. With none, anyone who reaches the port can join,
  # read all messages and make members appear failed or alive.
  #keyring: ""

api:
  # Listen address of the HTTP API; empty disables it. The command line and
  # other programs use this API. An address other than loopback or a Unix socket
  # requires api.roles, a token or mutual TLS. Use TLS to protect tokens in
  # transit.
  # Allowed: host:port or unix:/path.
  #address: 127.0.0.1:7980

  # Unix socket that serves the API in addition to api.address. There, api.roles
  # can grant roles to users and groups. The command line uses
  # /run/heartbeat/heartbeat.sock by default if it exists.
  #socket: ""

  # Second listen address that serves only /metrics, /healthz, /readyz,
  # /check/NAME and /lead/NAME, in plain HTTP and without a token. Use it for
  # Prometheus, load balancers and probes. Metrics reveal the names of services
  # and leads.
  # Allowed: host:port or unix:/path.
  #read_address: ""

  roles:
    # Callers that may read everything but sessions and the agent's log. The
    # entry local is any client on loopback or a Unix socket. Once any role has
    # an entry, a caller has only the roles granted to it; root and the agent's
    # user are always admins on a Unix socket. Without entries, the token of
    # api.token_file makes an admin. Without that too, root and the agent's user
    # are admins, and other local users may read.
    # Allowed: local, user:NAME, group:NAME, token:FILE or cert:NAME. [reload]
    #read: []

    # Callers that may also register and drain services, pass TTL checks, make
    # announcements, open sessions and hold leads.
    # Allowed: local, user:NAME, group:NAME, token:FILE or cert:NAME. [reload]
    #app: []

    # Callers that may do everything, including stopping the agent, moving leads
    # and changing keys.
    # Allowed: local, user:NAME, group:NAME, token:FILE or cert:NAME. [reload]
    #admin: []

  # File with a bearer token that has the admin role. It needs mode 0600. Unless
  # api.roles is set, all API clients must send this token.
  # [reload]
  #token_file: ""

  tls:
    # TLS certificate of api.address (PEM); enables TLS. Requires api.tls.key.
    # Turning TLS on or off needs a restart.
    # [reload]
    #cert: ""

    # Private key for api.tls.cert (PEM).
    # [reload]
    #key: ""

    # CA that must have signed client certificates (PEM). If empty, clients need
    # no certificate.
    # [reload]
    #client_ca: ""

dns:
  # Listen address of the DNS server, UDP and TCP; empty disables it. Load
  # balancers and other programs use it for service discovery:
  # web.service.heartbeat, n3.node.heartbeat.
  # Allowed: host:port.
  #address: ""

  # Zone that the DNS server is authoritative for. It is not a resolver, and
  # refuses other names.
  # Allowed: a domain name.
  #zone: heartbeat

  # TTL of DNS responses, in whole seconds. A longer TTL saves queries, and
  # sends traffic to dead servers for that much longer.
  # Allowed: 1s to 1h.
  #ttl: 1s

  # Networks that may query the DNS server; others are refused, whatever
  # dns.address is. Responses reveal the names, addresses and ports that
  # "heartbeat services" shows.
  # Allowed: networks such as 10.0.0.0/8 and fd00::/8.
  #allowed: 127.0.0.0/8,::1/128

  # Tag for zone preference, such as "zone"; empty disables it. DNS responses
  # prefer instances that share the client's value of this tag, and fall back to
  # the others when none of them is serving.
  # Allowed: a tag key.
  #prefer_tag: ""

consul:
  # Listen address for the discovery part of Consul's HTTP API, usually
  # 127.0.0.1:8500; empty disables it. The roles, tokens and TLS settings of
  # api.address apply here too, and so does its rule for addresses other than
  # loopback.
  # Allowed: host:port or unix:/path.
  #address: ""

  # Datacenter name that Consul clients see. DNS also accepts names that include
  # it, such as web.service.dc1.heartbeat. Use the same name on all nodes.
  # Allowed: a DNS label.
  #datacenter: dc1

# Directory for state that survives a restart, or none; by default
# ~/.local/state/heartbeat. A node that is not named after its host uses
# nodes/NAME below that, and one with /etc/heartbeat/agent.yaml uses
# /var/lib/heartbeat. It holds known members, their history, service state,
# sessions and a voter's Raft state. With none, a restart loses all of that, and
# encryption.keyring must be set. Each agent needs its own directory.
#data_dir: ""

voters:
  # Initial Raft voters of a new cluster, for leader election. The agent
  # bootstraps them when all have joined, but only if its data_dir has the file
  # bootstrap-voters, which it then deletes. "heartbeat init" creates that file
  # on the first host, so hosts that lose their state never form a second group.
  # Use "heartbeat lead voters" to change existing voters.
  # Allowed: 1, 3 or 5 node names.
  #bootstrap: []

leave:
  # Time limit for a graceful leave. Members that are not reached in time see a
  # failure instead. A whole stop takes at most 8 s, of which the handover of
  # leads gets 5 s. A value above 5s stretches both in proportion, so keep it
  # below 60% of the supervisor's stop timeout (docker stop: 10 s,
  # heartbeat.service: 30 s).
  # Allowed: 100ms to 1m.
  #timeout: 5s

  # When to rejoin through the persisted members. With auto, an agent does so
  # after a stop or a crash, and with true also after "heartbeat leave". With
  # false, a stop ends the membership too, and the next start uses only the
  # seeds. With auto, so does a stop after which all seeds are replaced, or are
  # removed from a node without a key.
  # Allowed: auto, true or false.
  #rejoin: auto

log:
  # Minimum severity to log. The debug level logs individual messages;
  # "heartbeat monitor" can show them without changing this setting.
  # Allowed: trace, debug, info, warn or error. [reload]
  #level: info

  # Format of log lines. With auto, the agent uses console if stderr is a
  # terminal and json otherwise.
  # Allowed: auto, console or json.
  #format: auto
