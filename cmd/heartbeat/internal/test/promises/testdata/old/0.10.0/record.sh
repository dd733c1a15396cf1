#!/usr/bin/env bash
# Wrote this directory, given a build of 0.10.0: record.sh PROGRAM. It needs Linux and root.
set -euo pipefail
[ -n "${ISOLATED:-}" ] || ISOLATED=1 exec unshare --net "$0" "$@"
hb=$(realpath "$1") work=$(mktemp -d)
cd "$(dirname "$0")"
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
ip link set lo up

"$hb" simulate run halves --seeds 1 --no-html --out "$work/report"
cp "$work/report/result.json" .
grep -q '"brief"' result.json

# agent HOST NAME SEED_HOST [FLAG...]
agent() {
	"$hb" agent --name "$2" --set cluster.name=samples --bind "127.0.0.$1" --join "127.0.0.$3:7946" \
		--api "unix:$work/$1.sock" --data-dir "$work/data$1" "${@:4}" &
	pid[$1]=$!
}
stop() {
	kill "${pid[$1]}"
	wait "${pid[$1]}"
}
export HEARTBEAT_ADDRESS=unix:$work/1.sock

# Two clusters merge.
agent 1 former 1
agent 2 n2 1
agent 3 n3 3
agent 4 n4 3
sleep 65 # until neither is new
"$hb" join 127.0.0.3:7946
"$hb" sessions open --ttl 1h first
sleep 5
stop 1

# A host is renamed, so the header of sessions.db has its peers and its former name.
agent 1 n1 1
sleep 3
"$hb" sessions open --ttl 1h second
stop 1
cp "$work/data1/members.snapshot" .
grep -q '"merge"' members.snapshot
gzip -9n <"$work/data1/sessions.db" >sessions.db.gz

# A host gets a new address, and reaches nobody.
stop 2
agent 2 n2 9 --port 7947
sleep 3
cp "$work/data2/identity" .
grep -q '"moved"' identity
