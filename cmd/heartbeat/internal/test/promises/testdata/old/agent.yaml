profile: wan
node:
  name: db-7
  tags: {role: db, zone: "a, b"}
cluster:
  name: staging
  seeds: [10.0.0.1, "seed.example.org:7946", "[fd00::4]:7946", srv:heartbeat.internal]
network:
  bind: 127.0.0.1
  port: 7950
  advertise: 10.0.0.7
  advertise_port: 7951
  allowed: [10.0.0.0/8, 127.0.0.0/8]
  max_streams: 100
  stream_timeout: 12s
probe:
  interval: 2s
  timeout: 700ms
  indirect: 2
  disable_tcp: true
  awareness_max: 7
suspicion:
  mult: 5
  max_timeout_mult: 5
detector: memberlist
verdict:
  witnesses: 7
  quorum: 4
  controls: 2
  patience: 1500ms
  silence: 4s
  restart: 5s
  patience_max: 2m
  probation: 45s
gossip:
  interval: 250ms
  nodes: 4
  to_the_dead: 40s
  retransmit_mult: 3
  packet_size: 1300
  compression: true
  queue_depth: 2048
sync:
  digest: false
  interval: 1m30s
heal:
  interval: 4s
members:
  reclaim_after: 10s
  max: 1000
  forget_failed: 48h
  forget_left: 12h
events:
  buffer: 1024
journal:
  size: 4096
encryption:
  accept_plain: true
  send_plain: true
  keyring: /etc/heartbeat/keyring.json
api:
  address: unix:/run/heartbeat/api.sock
  token_file: /etc/heartbeat/token
  tls:
    cert: /etc/heartbeat/cert.pem
    key: /etc/heartbeat/key.pem
    client_ca: /etc/heartbeat/ca.pem
data_dir: /var/lib/heartbeat
leave:
  timeout: 6s
  rejoin: true
log:
  level: warn
  format: json
