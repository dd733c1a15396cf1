#!/usr/bin/env bash
# Wrote services.state, given a build of 5de53c7: record-services.sh PROGRAM. It needs curl.
set -euo pipefail
hb=$(realpath "$1") work=$(mktemp -d)
cd "$(dirname "$0")"
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
consul() { curl -fsS --unix-socket "$work/consul.sock" "http://localhost/v1/$1" "${@:2}"; }

"$hb" agent --set node.name=n1 --set cluster.name=samples --set network.bind=127.31.2.1 --set network.port=17946 \
	--set "api.address=unix:$work/n1.sock" --set "consul.address=unix:$work/consul.sock" --set "data_dir=$work/n1" &
until consul status/leader >/dev/null 2>&1; do sleep 0.2; done
consul agent/service/register -X PUT -d '{"Name": "slow", "Port": 8080, "Check": {"CheckID": "alive", "TTL": "1h"}}'
consul 'agent/check/warn/alive?note=backlog' -X PUT
"$hb" --address "unix:$work/n1.sock" beat job --every 1h
consul 'agent/check/warn/service:job?note=retrying' -X PUT
kill $!
wait $!
cp "$work/n1/services.state" .
