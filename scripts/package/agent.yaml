# Configuration of this host's heartbeat agent. After a change, run:
#   heartbeat config check /etc/heartbeat/agent.yaml
#   systemctl reload heartbeat     (the log lists settings that need a restart)
# All settings and their trade-offs: /usr/local/share/doc/heartbeat/heartbeat.yaml

# Addresses of some running nodes to join through; the first node needs none.
#cluster:
#  seeds: [10.0.0.1, 10.0.0.2]

# After a restart, rejoin the cluster through the saved members, even without a
# seed.
leave:
  rejoin: true

# All nodes need the same key. The first one generates it, and `heartbeat invite`
# passes it on. A file of your own must belong to the agent's user.
#encryption:
#  keyring: /var/lib/heartbeat/keyring.json
