#!/usr/bin/env bash
# Wrote this directory, given a build of 0.12.0: record.sh PROGRAM. It needs Linux and root.
set -euo pipefail
[ -n "${ISOLATED:-}" ] || ISOLATED=1 exec unshare --net --mount "$0" "$@"
hb=$(realpath "$1") work=$(mktemp -d)
cd "$(dirname "$0")"
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
ip link set lo up

# A kill interrupts the recovery from a pause, which the result marks as stopped_again.
cat >"$work/scenario.yaml" <<'SCENARIO'
version: 1
name: hang-then-kill
cluster: {nodes: 5}
timeline:
  - {at: 2s, for: 12s, pause: n5}
  - {at: 14001ms, kill: n5}
  - {at: 19s, start: n5}
network: {latency: 5ms}
duration: 35s
SCENARIO
(cd "$work" && "$hb" simulate run scenario.yaml --seeds 1 --no-html --out report)
cp "$work/report/result.json" .

# A member advertises a name with two addresses, which its identity keeps.
ip address add 10.0.0.1/24 dev lo
ip address add 10.0.1.1/24 dev lo
ip address add 10.0.0.2/24 dev lo
printf '10.0.0.1 n1.test\n10.0.1.1 n1.test\n' >"$work/hosts"
mount --bind "$work/hosts" /etc/hosts
"$hb" agent --name n1 --set network.advertise=n1.test --api "unix:$work/n1.sock" --data-dir "$work/n1" &
n1=$!
"$hb" agent --name n2 --bind 10.0.0.2 --port 7947 --api "unix:$work/n2.sock" --join 10.0.0.1:7946 &
sleep 10
kill "$n1"
wait "$n1"
cp "$work/n1/identity" .
