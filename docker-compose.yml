# This file defines two clusters, for docker-compose 1.29 and `docker compose` v2. Build the image first: make image.
#
# n1 to n5 are a regular cluster: five nodes that join through the seeds n1 and n2.
#
#   make compose-up      start the nodes and wait until they all see each other
#   make compose-down    stop and remove everything, including the keys
#
# net1 to net5 and sim1 to sim5 are a cluster for fault injection: five sidecars inject faults into five agents while a
# scenario runs. See docs/reference/compose.md.
#
#   docker-compose run --rm simulate halves
#
# To start only the first cluster, name its services, as make does: docker-compose up -d n1 n2 n3 n4 n5. The second
# cluster has no Compose profile, because docker-compose 1.29 does not start indirect dependencies that have one.
#
# Environment variables, for example to run a second copy of this project (docker-compose -p NAME):
#
#   HB_IMAGE   image name, default heartbeat:local
#   HB_SUBNET  first three octets of all addresses, default 172.30.79; the gossip network uses the lower half of the
#              subnet, and the control network the upper half
#   HB_PORTS   API ports on the host's loopback interface, without the last digit, default 1798; n1 then listens on
#              127.0.0.1:17981
#   HB_REPORTS report directory, default ./reports
#   HB_USER    UID:GID that owns the reports, default 0:0
#
# Each node is a separate service with a fixed address in the gossip network, so that another container can own the
# node's network namespace and the agent can join it with network_mode.

x-node: &node
  image: ${HB_IMAGE:-heartbeat:local}
  restart: unless-stopped
  depends_on:
    keys: {condition: service_completed_successfully}
  volumes: ["keys:/keys:ro"]
  environment: &environment
    HEARTBEAT_CLUSTER_NAME: compose
    HEARTBEAT_CLUSTER_SEEDS: n1,n2
    HEARTBEAT_NETWORK_BIND: 0.0.0.0
    HEARTBEAT_ENCRYPTION_KEYRING: /keys/keyring.json
    # The API listens on all addresses of the container, so it requires a token.
    HEARTBEAT_API_ADDRESS: 0.0.0.0:7980
    HEARTBEAT_API_TOKEN_FILE: /keys/token
    # For the CLI inside the container: docker-compose exec n1 /heartbeat members
    HEARTBEAT_ADDRESS: 127.0.0.1:7980
    HEARTBEAT_TOKEN_FILE: /keys/token

# Restrictions for the simulated cluster's containers.
x-confined: &confined
  image: ${HB_IMAGE:-heartbeat:local}
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # A health check every few seconds in each container would disturb the measurements.
  healthcheck: {disable: true}

# A sidecar owns a node's network and PID namespaces, and injects the faults.
x-net: &net
  <<: *confined
  command: ["fault-agent"]
  restart: always
  user: "0:0" # only root gets the added capabilities
  cap_add: [NET_ADMIN, KILL]
  depends_on:
    simulate-keys: {condition: service_completed_successfully}
  volumes: ["sidecar-token:/secrets:ro"]

# The agent that is paired with a sidecar. `fault gate` waits until the sidecar allows the agent to start, and waits
# again after each exit. The container keeps running, because Docker's restart backoff would keep growing if the agent
# were killed every few seconds.
x-sim: &sim
  <<: *confined
  command: ["fault", "gate", "--again", "--", "/heartbeat", "agent"]
  restart: always
  volumes: ["agent-token:/secrets:ro"]
x-sim-environment: &sim-environment
  HEARTBEAT_CLUSTER_NAME: simulate
  HEARTBEAT_CLUSTER_SEEDS: ${HB_SUBNET:-172.30.79}.21,${HB_SUBNET:-172.30.79}.22
  HEARTBEAT_API_TOKEN_FILE: /secrets/token
  HEARTBEAT_FAULT_TOKEN_FILE: /secrets/token
  # For the CLI inside the container, together with HEARTBEAT_ADDRESS.
  HEARTBEAT_TOKEN_FILE: /secrets/token
  # No state is persisted across agent restarts.
  HEARTBEAT_DATA_DIR: ""
  HEARTBEAT_LOG_FORMAT: console
  GOMAXPROCS: "1" # five agents share the machine, as elsewhere in the simulator

services:
  # Generates the encryption key and the API token once, in a volume that is shared only with the nodes.
  keys:
    image: ${HB_IMAGE:-heartbeat:local}
    command: ["keygen", "--if-missing", "--keyring", "/keys/keyring.json", "--token", "/keys/token"]
    network_mode: none
    volumes: ["keys:/keys"]
    healthcheck: {disable: true}
  n1:
    <<: *node
    hostname: n1
    environment: {<<: *environment, HEARTBEAT_NODE_NAME: n1}
    networks: {gossip: {ipv4_address: "${HB_SUBNET:-172.30.79}.11"}}
    ports: ["127.0.0.1:${HB_PORTS:-1798}1:7980"]
  n2:
    <<: *node
    hostname: n2
    environment: {<<: *environment, HEARTBEAT_NODE_NAME: n2}
    networks: {gossip: {ipv4_address: "${HB_SUBNET:-172.30.79}.12"}}
    ports: ["127.0.0.1:${HB_PORTS:-1798}2:7980"]
  n3:
    <<: *node
    hostname: n3
    environment: {<<: *environment, HEARTBEAT_NODE_NAME: n3}
    networks: {gossip: {ipv4_address: "${HB_SUBNET:-172.30.79}.13"}}
    ports: ["127.0.0.1:${HB_PORTS:-1798}3:7980"]
  n4:
    <<: *node
    hostname: n4
    environment: {<<: *environment, HEARTBEAT_NODE_NAME: n4}
    networks: {gossip: {ipv4_address: "${HB_SUBNET:-172.30.79}.14"}}
    ports: ["127.0.0.1:${HB_PORTS:-1798}4:7980"]
  n5:
    <<: *node
    hostname: n5
    environment: {<<: *environment, HEARTBEAT_NODE_NAME: n5}
    networks: {gossip: {ipv4_address: "${HB_SUBNET:-172.30.79}.15"}}
    ports: ["127.0.0.1:${HB_PORTS:-1798}5:7980"]

  # Generates one token for the sidecars and the agents' APIs. Each kind of user gets a copy in its own volume, because
  # heartbeat rejects a token file that other users can read.
  simulate-keys:
    <<: *confined
    command: ["keygen", "--if-missing", "--token", "/sidecar/token", "--token-for", "65532:65532:/agent/token", "--token-for", "${HB_USER:-0:0}:/simulate/token"]
    user: "0:0"
    cap_add: [CHOWN]
    network_mode: none
    volumes: ["sidecar-token:/sidecar", "agent-token:/agent", "simulate-token:/simulate"]
  net1:
    <<: *net
    hostname: n1
    environment: {HEARTBEAT_FAULT_ADDRESS: "${HB_SUBNET:-172.30.79}.131:7981", HEARTBEAT_FAULT_TOKEN_FILE: /secrets/token}
    networks: {gossip: {ipv4_address: "${HB_SUBNET:-172.30.79}.21"}, control: {ipv4_address: "${HB_SUBNET:-172.30.79}.131"}}
  sim1:
    <<: *sim
    network_mode: service:net1
    pid: service:net1
    environment:
      <<: *sim-environment
      HEARTBEAT_NODE_NAME: n1
      HEARTBEAT_NETWORK_BIND: "${HB_SUBNET:-172.30.79}.21"
      HEARTBEAT_API_ADDRESS: "${HB_SUBNET:-172.30.79}.131:7980"
      HEARTBEAT_ADDRESS: "${HB_SUBNET:-172.30.79}.131:7980"
      HEARTBEAT_FAULT_ADDRESS: "${HB_SUBNET:-172.30.79}.131:7981"
  net2:
    <<: *net
    hostname: n2
    environment: {HEARTBEAT_FAULT_ADDRESS: "${HB_SUBNET:-172.30.79}.132:7981", HEARTBEAT_FAULT_TOKEN_FILE: /secrets/token}
    networks: {gossip: {ipv4_address: "${HB_SUBNET:-172.30.79}.22"}, control: {ipv4_address: "${HB_SUBNET:-172.30.79}.132"}}
  sim2:
    <<: *sim
    network_mode: service:net2
    pid: service:net2
    environment:
      <<: *sim-environment
      HEARTBEAT_NODE_NAME: n2
      HEARTBEAT_NETWORK_BIND: "${HB_SUBNET:-172.30.79}.22"
      HEARTBEAT_API_ADDRESS: "${HB_SUBNET:-172.30.79}.132:7980"
      HEARTBEAT_ADDRESS: "${HB_SUBNET:-172.30.79}.132:7980"
      HEARTBEAT_FAULT_ADDRESS: "${HB_SUBNET:-172.30.79}.132:7981"
  net3:
    <<: *net
    hostname: n3
    environment: {HEARTBEAT_FAULT_ADDRESS: "${HB_SUBNET:-172.30.79}.133:7981", HEARTBEAT_FAULT_TOKEN_FILE: /secrets/token}
    networks: {gossip: {ipv4_address: "${HB_SUBNET:-172.30.79}.23"}, control: {ipv4_address: "${HB_SUBNET:-172.30.79}.133"}}
  sim3:
    <<: *sim
    network_mode: service:net3
    pid: service:net3
    environment:
      <<: *sim-environment
      HEARTBEAT_NODE_NAME: n3
      HEARTBEAT_NETWORK_BIND: "${HB_SUBNET:-172.30.79}.23"
      HEARTBEAT_API_ADDRESS: "${HB_SUBNET:-172.30.79}.133:7980"
      HEARTBEAT_ADDRESS: "${HB_SUBNET:-172.30.79}.133:7980"
      HEARTBEAT_FAULT_ADDRESS: "${HB_SUBNET:-172.30.79}.133:7981"
  net4:
    <<: *net
    hostname: n4
    environment: {HEARTBEAT_FAULT_ADDRESS: "${HB_SUBNET:-172.30.79}.134:7981", HEARTBEAT_FAULT_TOKEN_FILE: /secrets/token}
    networks: {gossip: {ipv4_address: "${HB_SUBNET:-172.30.79}.24"}, control: {ipv4_address: "${HB_SUBNET:-172.30.79}.134"}}
  sim4:
    <<: *sim
    network_mode: service:net4
    pid: service:net4
    environment:
      <<: *sim-environment
      HEARTBEAT_NODE_NAME: n4
      HEARTBEAT_NETWORK_BIND: "${HB_SUBNET:-172.30.79}.24"
      HEARTBEAT_API_ADDRESS: "${HB_SUBNET:-172.30.79}.134:7980"
      HEARTBEAT_ADDRESS: "${HB_SUBNET:-172.30.79}.134:7980"
      HEARTBEAT_FAULT_ADDRESS: "${HB_SUBNET:-172.30.79}.134:7981"
  net5:
    <<: *net
    hostname: n5
    environment: {HEARTBEAT_FAULT_ADDRESS: "${HB_SUBNET:-172.30.79}.135:7981", HEARTBEAT_FAULT_TOKEN_FILE: /secrets/token}
    networks: {gossip: {ipv4_address: "${HB_SUBNET:-172.30.79}.25"}, control: {ipv4_address: "${HB_SUBNET:-172.30.79}.135"}}
  sim5:
    <<: *sim
    network_mode: service:net5
    pid: service:net5
    environment:
      <<: *sim-environment
      HEARTBEAT_NODE_NAME: n5
      HEARTBEAT_NETWORK_BIND: "${HB_SUBNET:-172.30.79}.25"
      HEARTBEAT_API_ADDRESS: "${HB_SUBNET:-172.30.79}.135:7980"
      HEARTBEAT_ADDRESS: "${HB_SUBNET:-172.30.79}.135:7980"
      HEARTBEAT_FAULT_ADDRESS: "${HB_SUBNET:-172.30.79}.135:7981"
  # Runs a scenario on the simulated cluster: docker-compose run --rm simulate SCENARIO [flags]. The default is one
  # seed, because scenarios run in real time. The report is written to reports/NAME, where NAME is the scenario's name.
  # reports/ has the same name in the container and on the host, so you can also put your own scenario files there.
  simulate:
    <<: *confined
    profiles: [simulate] # not started by `up`
    entrypoint: ["/heartbeat", "simulate", "run", "--engine", "compose", "--set", "nodes=5", "--seeds", "1"]
    command: ["halves"]
    user: "${HB_USER:-0:0}"
    cap_add: [DAC_OVERRIDE] # lets root write to a directory that another user owns
    working_dir: /
    stop_grace_period: 30s # time to remove the faults
    depends_on: [net1, net2, net3, net4, net5, sim1, sim2, sim3, sim4, sim5]
    environment:
      # GOSSIP=CONTROL address pairs for n1, n2, ...
      HEARTBEAT_COMPOSE_NODES: "${HB_SUBNET:-172.30.79}.21=${HB_SUBNET:-172.30.79}.131 ${HB_SUBNET:-172.30.79}.22=${HB_SUBNET:-172.30.79}.132 ${HB_SUBNET:-172.30.79}.23=${HB_SUBNET:-172.30.79}.133 ${HB_SUBNET:-172.30.79}.24=${HB_SUBNET:-172.30.79}.134 ${HB_SUBNET:-172.30.79}.25=${HB_SUBNET:-172.30.79}.135"
      HEARTBEAT_COMPOSE_TOKEN_FILE: /secrets/token
    networks: [control]
    volumes: ["simulate-token:/secrets:ro", "${HB_REPORTS:-./reports}:/reports"]

networks:
  gossip:
    ipam: {config: [{subnet: "${HB_SUBNET:-172.30.79}.0/25"}]}
  control:
    internal: true
    ipam: {config: [{subnet: "${HB_SUBNET:-172.30.79}.128/25"}]}

volumes:
  keys: {}
  sidecar-token: {}
  agent-token: {}
  simulate-token: {}
