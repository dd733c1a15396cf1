# Written by heartbeat init. heartbeat config sample explains every setting. After a change, run:
#   heartbeat config check /etc/heartbeat/agent.yaml && systemctl reload heartbeat

node:
  name: "n1"
network:
  bind: "127.31.2.1"
# Used once. Change the voters later with heartbeat lead voters.
voters:
  bootstrap: ["n1","n2","n3"]
data_dir: /var/lib/heartbeat
encryption:
  keyring: /var/lib/heartbeat/keyring.json
leave:
  rejoin: true # after a restart, also join through the members known before

# Root is admin on the socket. Declared tasks and members of the group have the app role. Other local users can only read.
api:
  socket: /run/heartbeat/heartbeat.sock
  roles:
    read: [local]
    app: ["group:heartbeat-app"]
