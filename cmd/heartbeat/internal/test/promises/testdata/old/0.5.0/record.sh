#!/usr/bin/env bash
# Wrote this directory, given a build of 0.5.0: record.sh PROGRAM. scenario.yaml is an input, and
# scenario.txt is how that build reads its new keys.
set -euo pipefail
hb=$(realpath "$1") work=$(mktemp -d)
cd "$(dirname "$0")"
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
export HEARTBEAT_ADDRESS=unix:$work/n1.sock

"$hb" simulate run scenario.yaml --no-html --out "$work/report"
cp "$work/report/result.json" .

"$hb" agent --name n1 --set cluster.name=samples --bind 127.0.0.1 --port 0 --api "$HEARTBEAT_ADDRESS" \
	--data-dir "$work/data" --tag zone=a --tag rack=1 --tag canary=yes &
until "$hb" health >/dev/null 2>&1; do sleep 0.2; done
"$hb" tags set role=web rack=2
"$hb" tags remove canary
cp "$work/data/tags" .

# After a restart, the header of sessions.db lists an earlier run.
"$hb" sessions open --ttl 1h first
kill $! && wait
"$hb" agent --name n1 --set cluster.name=samples --bind 127.0.0.1 --port 0 --api "$HEARTBEAT_ADDRESS" \
	--data-dir "$work/data" &
until "$hb" health >/dev/null 2>&1; do sleep 0.2; done
"$hb" sessions open --ttl 1h second
kill $! && wait
gzip -9n <"$work/data/sessions.db" >sessions.db.gz
