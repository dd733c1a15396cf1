#!/usr/bin/env bash
# Wrote this directory, given a build of 0.11.0: record.sh PROGRAM. It needs Linux and root.
set -euo pipefail
[ -n "${ISOLATED:-}" ] || ISOLATED=1 exec unshare --net "$0" "$@"
hb=$(realpath "$1") work=$(mktemp -d)
cd "$(dirname "$0")"
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
ip link set lo up

"$hb" simulate run halves --seeds 1 --no-html --out "$work/report"
cp "$work/report/result.json" .

# agent HOST NAME CLUSTER [FLAG...]
agent() {
	"$hb" agent --name "$2" --set "cluster.name=$3" --bind "127.0.0.$1" --api "unix:$work/$2.sock" \
		--data-dir "$work/$2" "${@:4}" &
	pid[$1]=$!
}
stop() {
	kill "${pid[$1]}"
	wait "${pid[$1]}"
}
export HEARTBEAT_ADDRESS=unix:$work/n1.sock

# A host starts under another cluster name at a new address, so the name of its set-aside file has the former cluster.
agent 2 n1 former
sleep 3
"$hb" sessions open --ttl 1h first
stop 2
agent 1 n1 samples

# One of three members is ephemeral, which the header of sessions.db counts.
agent 3 n3 samples --join 127.0.0.1:7946
agent 4 worker samples --join 127.0.0.1:7946 --set node.ephemeral=true
sleep 10
"$hb" sessions open --ttl 1h second
stop 1
cp "$work/n1/identity" .
gzip -9n <"$work/n1/sessions.db" >sessions.db.gz
basename "$work"/n1/sessions.db.corrupt-*.cluster-* >set-aside.txt
