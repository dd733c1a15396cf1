# The heartbeat agent of this machine. After a change:
#   heartbeat config check /etc/heartbeat/agent.yaml
#   systemctl reload heartbeat     (the log names what needs a restart)
# Every setting, with what it costs: /usr/local/share/doc/heartbeat/heartbeat.yaml

# Addresses of some running nodes to join through; the first node needs none.
#cluster:
#  seeds: [10.0.0.1, 10.0.0.2]

# After a stop and a start the agent finds its cluster again by the members that
# it knew, without a seed.
leave:
  rejoin: true

# The same key on all nodes: without one, whoever reaches port 7946 can read and
# forge messages. The file must belong to the agent's user.
#encryption:
#  keyring: /var/lib/heartbeat/keyring.json
