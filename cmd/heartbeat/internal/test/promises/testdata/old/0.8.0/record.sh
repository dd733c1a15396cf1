#!/usr/bin/env bash
# Wrote this directory, given a build of 0.8.0: record.sh PROGRAM. It needs Linux and root.
set -euo pipefail
[ -n "${ISOLATED:-}" ] || ISOLATED=1 exec unshare --net "$0" "$@"
hb=$(realpath "$1") work=$(mktemp -d)
cd "$(dirname "$0")"
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
ip link set lo up
for i in 1 2 3; do
	"$hb" agent --name "n$i" --set cluster.name=samples --bind "127.0.0.$i" --join 127.0.0.1:7946 \
		--api "unix:$work/n$i.sock" --data-dir "$work/data$i" &
	pid[i]=$!
done
sleep 35 # until the members count for the majority

# n1 and n2 stop together, and n3 stays.
kill "${pid[1]}" "${pid[2]}"
wait "${pid[1]}" "${pid[2]}"
cp "$work/data1/members.snapshot" .
