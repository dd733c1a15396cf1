#!/usr/bin/env bash
# Wrote this directory, given a build of 0.13.0: record.sh PROGRAM. It needs Linux and root.
set -euo pipefail
[ -n "${ISOLATED:-}" ] || ISOLATED=1 exec unshare --net "$0" "$@"
hb=$(realpath "$1") work=$(mktemp -d)
cd "$(dirname "$0")"
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
ip link set lo up

# agent NUMBER [FLAG...]
agent() {
	"$hb" agent --name "n$1" --set cluster.name=samples --bind "127.0.0.$1" --keyring none \
		--api "unix:$work/n$1.sock" --data-dir "$work/n$1" "${@:2}" &
	pid[$1]=$!
}
stop() {
	kill "${pid[$1]}"
	wait "${pid[$1]}"
}
export HEARTBEAT_ADDRESS=unix:$work/n1.sock

# A job has more named runs than its record lists, so only their ranges have the first.
agent 1
sleep 3
"$hb" lead voters --new --lease 3s n1
for run in $(seq 40); do "$hb" lead run release --run "build-$run" -- true; done
stop 1
gzip -9n <"$work/n1/voter" >voter.gz

# n1 loses its majority, so it cannot admit n4.
agent 1
agent 2 --join 127.0.0.1:7946
agent 3 --join 127.0.0.1:7946
sleep 40 # until the members count for the majority
kill -KILL "${pid[2]}" "${pid[3]}"
sleep 15
agent 4 --join 127.0.0.1:7946
sleep 5
stop 1
cp "$work/n1/members.snapshot" .
