#!/bin/sh
# Before a removal: the agent leaves its cluster, and a configuration that nobody
# has changed goes. dpkg says "remove", rpm how many versions will stay.
set -e
case $1 in remove | 0) ;; *) exit 0 ;; esac
if [ -d /run/systemd/system ]; then
	systemctl stop heartbeat-tasks.service heartbeat.service || true # what is wrong with the service must not keep its package
fi
systemctl disable --quiet heartbeat-tasks.service heartbeat.service || true
if cmp -s /usr/share/heartbeat/agent.yaml /etc/heartbeat/agent.yaml; then
	rm /etc/heartbeat/agent.yaml
fi
