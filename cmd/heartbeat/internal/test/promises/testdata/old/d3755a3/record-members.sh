#!/usr/bin/env bash
# Wrote members.snapshot, given a build of 8ee8e3c: record-members.sh PROGRAM.
set -euo pipefail
hb=$(realpath "$1") work=$(mktemp -d)
cd "$(dirname "$0")"
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
n1() { "$hb" --address "unix:$work/n1.sock" "$@"; }
await() { until n1 members --state "$1" --format names 2>/dev/null | grep -qx "$2"; do sleep 0.2; done; }
start() {
	"$hb" agent --set "node.name=n$1" --set cluster.name=samples --set "network.bind=127.31.2.$1" --set network.port=17946 \
		--set cluster.seeds=127.31.2.1 --set "api.address=unix:$work/n$1.sock" --set "data_dir=$work/n$1" &
	pid[$1]=$!
	await alive "n$1"
}

for i in 1 2 3 4 5; do start $i; done
kill -9 "${pid[2]}" && await failed n2
kill "${pid[3]}" && await left n3
kill -9 "${pid[4]}" && await failed n4 && n1 force-leave n4
until grep -q forced_out "$work/n1/members.snapshot"; do sleep 0.2; done
kill -9 "${pid[1]}" "${pid[5]}" # after the restart, n5 is known only from the earlier run
start 1
kill "${pid[1]}"
wait "${pid[1]}"
cp "$work/n1/members.snapshot" .
