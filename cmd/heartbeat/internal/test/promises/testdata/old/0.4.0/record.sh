#!/usr/bin/env bash
# Wrote this directory, given a build of 0.4.0 (1c039c0): record.sh PROGRAM. It needs Linux, root, curl and jq.
# consul.hcl and scenario.yaml are inputs. consul.yaml and scenario.txt are how that build reads them.
set -euo pipefail
[ -n "${ISOLATED:-}" ] || ISOLATED=1 exec unshare --net "$0" "$@"
hb=$(realpath "$1") work=$(mktemp -d)
cd "$(dirname "$0")"
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
ip link set lo up
export HEARTBEAT_ADDRESS=unix:$work/n1.sock
await() { until "$@" >/dev/null 2>&1; do sleep 0.2; done; }
call() { curl --fail-with-body -sS --unix-socket "$work/$1.sock" "http://localhost$2" "${@:3}"; }
agent() {
	"$hb" agent --name "$2" --set cluster.name=samples --bind "127.31.2.$1" --set network.port=17946 \
		--api "unix:$work/$2.sock" --data-dir "$work/data$1" --set events.max_age=87600h "${@:3}" &
	pid[$1]=$!
	await sh -c "'$hb' --address 'unix:$work/$2.sock' members --state alive --format names | grep -x $2"
}

"$hb" config from-consul consul.hcl >consul.yaml
"$hb" simulate run scenario.yaml --no-html --out "$work/report"
cp "$work/report/result.json" .

agent 1 former # the identity keeps a renamed host's former name
kill "${pid[1]}" && wait "${pid[1]}"
agent 1 n1 --set "consul.address=unix:$work/consul.sock"
"$hb" lead voters --new --lease 3s n1
"$hb" lead run nightly --run 2026-03-01T02:00:00Z -- true
"$hb" lead run nightly --run 2026-03-02T02:00:00Z -- true
"$hb" lead run db -- sh -c "'$hb' lead eligible db n1 --token \$HEARTBEAT_LEAD_TERM --position 0/3000060"

call n1 /v1/services --json '{"name": "web", "id": "web/1", "port": 8080, "min_healthy": 2}'
call consul /v1/agent/service/register -X PUT -d '{"Name": "api", "Port": 8081,
	"TaggedAddresses": {"wan": {"Address": "192.0.2.1", "Port": 80}}, "Checks": [{"HTTP": "http://127.0.0.1:1/",
	"Interval": "10s", "SuccessBeforePassing": 3}, {"TCP": "127.0.0.1:1", "Interval": "10s", "SuccessBeforePassing": 2,
	"FailuresBeforeCritical": 4}]}'
call consul /v1/agent/check/register -X PUT -d '{"ID": "api-tcp", "Name": "port", "ServiceID": "api",
	"TCP": "127.0.0.1:1", "Interval": "10s", "DeregisterCriticalServiceAfter": "24h"}'

agent 2 n2 --join 127.31.2.1 --set node.ephemeral=true
agent 3 n3 --join 127.31.2.1
await sh -c "'$hb' members --state alive --format names | grep -x n3"
kill -STOP "${pid[3]}"
await sh -c "'$hb' members --state failed --format names | grep -x n3"
kill -KILL "${pid[3]}"
"$hb" events --since 1h --follow=false -o jsonl --kind failed --kind unreachable |
	jq -c 'select(.kind != "lost" and .kind != "reset")' >events.jsonl
call n1 /v1/leads | jq '{leads: [.leads[] | {name, term, run, eligible, position}]}' >leads.json
kill "${pid[1]}" && wait "${pid[1]}"
cp "$work"/data1/{identity,members.snapshot,services.state} .
for file in voter events.db; do gzip -9n <"$work/data1/$file" >"$file.gz"; done
