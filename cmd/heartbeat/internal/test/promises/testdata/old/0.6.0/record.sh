#!/usr/bin/env bash
# Wrote this directory, given a build of 0.6.0: record.sh PROGRAM. It needs Linux and root. scenario.yaml is an input,
# and scenario.txt is how that build reads its new keys. members.snapshot is from 68ded3a4, which saved no pruned members.
set -euo pipefail
[ -n "${ISOLATED:-}" ] || ISOLATED=1 exec unshare --net "$0" "$@"
hb=$(realpath "$1") work=$(mktemp -d)
cd "$(dirname "$0")"
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
ip link set lo up
ip link add eth0 up type veth peer name eth1
ip link set eth1 up
ip address add 10.1.0.1/24 dev eth0
ip address add 10.2.0.1/24 dev eth0 # the identity lists a second network
export HEARTBEAT_ADDRESS=unix:$work/n1.sock
await() { until "$@" >/dev/null 2>&1; do sleep 0.2; done; }
agent() {
	"$hb" agent --name "n$1" --set cluster.name=samples --port "1794$1" --join 10.1.0.1:17942 \
		--api "unix:$work/n$1.sock" --data-dir "$work/data$1" &
	pid[$1]=$!
	await "$hb" --address "unix:$work/n$1.sock" health --ready
}
stop() { kill "${pid[$1]}" && wait "${pid[$1]}"; }

"$hb" simulate run scenario.yaml --no-html --out "$work/report"
cp "$work/report/result.json" .

agent 2
agent 3
agent 4
agent 1
"$hb" sessions open --ttl 1h first
sleep 35 # until the members count for the majority

# After a restart, the header of sessions.db says when the earlier run ended.
stop 1
agent 1
"$hb" sessions open --ttl 1h second
stop 4
await "$hb" force-leave --prune n4
stop 3
await sh -c "'$hb' members --state left --format names | grep -x n3"
stop 1
cp "$work/data1/identity" .
cp "$work/data1/members.snapshot" pruned/
gzip -9n <"$work/data1/sessions.db" >sessions.db.gz

# An owner that has lost its file records which sessions it has restored from a replica.
rm "$work/data1/sessions.db"
agent 1
await "$hb" sessions close first
stop 1
gzip -9n <"$work/data1/sessions.db" >restored-sessions.db.gz
