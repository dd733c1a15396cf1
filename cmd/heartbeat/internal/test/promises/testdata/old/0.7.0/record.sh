#!/usr/bin/env bash
# Wrote this directory, given a build of 0.7.0: record.sh PROGRAM. It needs Linux, root, nft and Python.
# scenario.yaml is an input, and scenario.txt is how that build reads its new keys.
set -euo pipefail
[ -n "${ISOLATED:-}" ] || ISOLATED=1 exec unshare --net "$0" "$@"
hb=$(realpath "$1") work=$(mktemp -d)
cd "$(dirname "$0")"
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
ip link set lo up
export HEARTBEAT_ADDRESS=unix:$work/n1.sock
await() { until "$@" >/dev/null 2>&1; do sleep 0.2; done; }
agent() {
	"$hb" agent --name "n$1" --set cluster.name=samples --bind "127.0.0.$1" --join 127.0.0.1:7946 --tag "zone=$2" \
		--api "unix:$work/n$1.sock" --data-dir "$work/data$1" &
	pid[$1]=$!
	await "$hb" --address "unix:$work/n$1.sock" health --ready
}
stop() { kill "${pid[$1]}" && wait "${pid[$1]}"; }
incidents() { "$hb" events --since 1h --follow=false -o jsonl --kind incident; }
has_incident() { incidents | grep .; }

"$hb" simulate run scenario.yaml --no-html --out "$work/report"
cp "$work/report/result.json" .

for i in 1 2 3 4; do agent $i a; done
for i in 5 6; do agent $i b; done
python3 -m http.server --bind 127.0.0.4 --directory "$work/report" 80 &
curl -sS --fail-with-body --unix-socket "$work/n4.sock" --json '{"name":"web","port":80}' http://localhost/v1/services
sleep 35 # until the members count for the majority

# n1 stops during an incident, and holds the instances of a stopped member.
stop 4
nft 'add table ip t; add chain ip t in { type filter hook input priority 0; }
	add rule ip t in ip daddr 127.0.0.5-127.0.0.6 drop; add rule ip t in ip saddr 127.0.0.5-127.0.0.6 drop'
await has_incident
incidents >incidents.jsonl
stop 1
cp "$work"/data1/{identity,members.snapshot,board,incidents} .
gzip -9n <"$work/data1/events.db" >events.db.gz
