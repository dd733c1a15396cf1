#!/usr/bin/env bash
# Wrote this directory, given a build of 0.9.0: record.sh PROGRAM. It needs Linux and root.
set -euo pipefail
[ -n "${ISOLATED:-}" ] || ISOLATED=1 exec unshare --net "$0" "$@"
hb=$(realpath "$1") work=$(mktemp -d)
cd "$(dirname "$0")"
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
ip link set lo up

"$hb" simulate run host-freeze --set nodes=5 --seeds 1 --no-html --out "$work/report"
cp "$work/report/result.json" .

# agent HOST NAME
agent() {
	"$hb" agent --name "$2" --set cluster.name=samples --bind "127.0.0.$1" --join 127.0.0.1:7946 \
		--api "unix:$work/$1.sock" --data-dir "$work/data$1" &
	pid[$1]=$!
}
for i in 1 2 3; do agent $i n$i; done
sleep 35 # until the members count for the majority

# A clone of n3 starts beside its original, so its identity stays unconfirmed.
cp -a "$work/data3" "$work/data4"
agent 4 n3
sleep 5
cp "$work/data4/identity" .
grep -q '"unconfirmed"' identity

# n1 and n2 stop together, and n3 stays.
kill "${pid[1]}" "${pid[2]}"
wait "${pid[1]}" "${pid[2]}"
cp "$work/data1/members.snapshot" .
grep -q '"alive_since"' members.snapshot
