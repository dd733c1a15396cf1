#!/usr/bin/env bash
# Wrote data/ and remember, given a build of f3e54e8: record.sh PROGRAM. Copy it to record a later release (Linux).
set -euo pipefail
hb=$(realpath "$1") work=$(mktemp -d)
cd "$(dirname "$0")"
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
cp -r services "$work"
export HEARTBEAT_ADDRESS=unix:$work/n1.sock HEARTBEAT_CLUSTER_NAME=samples
agent() {
	exec "$hb" agent --set "node.name=n$1" --set "network.bind=127.31.2.$1" --set network.port=17946 \
		--set "api.address=unix:$work/n$1.sock" --set "data_dir=$work/n$1" --set leave.rejoin=true --set "services.dir=$2"
}
await() { until "$@" >/dev/null 2>&1; do sleep 0.2; done; }
register() { curl -fsS --unix-socket "$work/n1.sock" --json "$1" http://localhost/v1/services; }

agent 1 "$work/services" &
n1=$!
agent 2 "" &
await "$hb" join 127.31.2.2:17946
register '{"name": "cache", "address": "127.31.2.9", "port": 6379, "weight": 9, "tags": {"tier": "hot"}}'
register '{"name": "six", "address": "::1", "port": 8086}'
register '{"name": "queue", "port": 5672}'
"$hb" drain queue --message "disk swap"
"$hb" beat backup --every 25h --tag owner=ops
"$hb" announce deploy v2.5
"$hb" lead voters --new --lease 3s n1
"$hb" lead run db -- true
"$hb" sessions watch --remember "$work/remember" &
sleep 2
"$hb" sessions open client-1 --ttl 1h --idle 30m --note "cart 17"
"$hb" sessions open client-2 --ttl 10m
await test -s "$work/remember"
await grep n2 "$work/n1/members.snapshot"
kill $n1
wait $n1
date -u +%FT%TZ >stopped
rm -rf data "$work/n1/agent.lock"
cp -r "$work/n1" data
cp "$work/remember" .
