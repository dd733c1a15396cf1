#!/usr/bin/env bash
# Wrote this directory, given a build of d3755a3: record.sh PROGRAM. It needs Linux, root, nft, curl and jq.
# scenario.yaml and seeds are inputs, which that build accepts here. scenario.txt is how it reads the scenario.
set -euo pipefail
[ -n "${ISOLATED:-}" ] || ISOLATED=1 exec unshare --mount --net "$0" "$@"
hb=$(realpath "$1") work=$(mktemp -d)
cd "$(dirname "$0")"
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
ip link set lo up
export HEARTBEAT_ADDRESS=unix:$work/n1.sock
await() { until "$@" >/dev/null 2>&1; do sleep 0.2; done; }
api() { curl --fail-with-body -sS --unix-socket "$work/n1.sock" "http://localhost$1" "${@:2}"; }
events() { "$hb" events --since 1h --follow=false -o jsonl "$@" | jq -c 'select(.kind != "lost" and .kind != "reset")'; }
occurred() { [ -n "$(events --kind "$1")" ]; }
agent() {
	"$hb" agent --name "n$1" --set cluster.name=samples --bind "127.31.2.$1" --set network.port=17946 --join "$2" \
		--api "unix:$work/n$1.sock" --data-dir "$work/n$1" --set events.max_age=87600h &
	pid[$1]=$!
	await sh -c "'$hb' members --state alive --format names | grep -x n$1"
}

"$hb" simulate check scenario.yaml
agent 1 127.31.2.1
agent 2 file:seeds
agent 3 127.31.2.1

api /v1/services --json '{"name": "web", "id": "web-1", "port": 8080}'
api /v1/services --json '{"name": "web", "id": "web:2", "address": "localhost", "port": 8081, "protocol": "udp",
	"remove_after": "24h", "checks": [{"ttl": "25h"}]}'
api /v1/services --json '{"name": "rpc", "port": 1, "checks": [{"grpc": "127.0.0.1:1/rpc", "tls": true},
	{"http": "https://127.0.0.1:1/", "method": "POST", "status": [204], "headers": {"X-Probe": "1"},
	"tls_verify": true, "tls_server_name": "rpc.example"}]}'
api /v1/services --json '{"name": "cache", "port": 6379}'
"$hb" beat backup --every 1h --fail --message "disk full"
"$hb" drain --for 24h --message "kernel upgrade"
"$hb" undrain cache

# The check kills render, which leaves its marker behind.
mkdir -p "$work/render" render
echo checked >"$work/render/web.conf"
echo 'kill -KILL $PPID' >"$work/check"
echo unchecked | "$hb" render --once --check "sh $work/check" - "$work/render/web.conf" -- true || true
cp "$work/render/web.conf" render/web.conf
cp "$work/render/.web.conf.heartbeat-pending" render/marker

mkdir -m 755 "$work/tasks"
cat >"$work/tasks/a.yaml" <<END
jobs: {nightly: {schedule: "0 2 * * *", command: ["true"]}}
hooks: {log: {command: ["true"]}}
templates: {broken: {text: x, file: $work/x, check: "false"}}
END
echo 'jobs: 7' >"$work/tasks/b.yaml"
"$hb" tasks run --dir "$work/tasks" --control "$work/tasks.sock" &
await sh -c "'$hb' tasks --control '$work/tasks.sock' -o json | jq -e '.tasks[] | select(.problem)'"
{ "$hb" tasks --control "$work/tasks.sock" -o json || true; } | sed "s|$work|/tmp|g" >tasks.json
kill $!
wait $! || true

kill -STOP "${pid[2]}" && sleep 3 && kill -CONT "${pid[2]}"
await occurred pause
nft 'table ip t { chain c { type filter hook input priority 0; ip saddr 127.31.2.1 ip daddr 127.31.2.2 udp dport 17946 drop; }; }'
until occurred link; do "$hb" links --probe >/dev/null || true; done
nft delete table ip t
kill -KILL "${pid[3]}"
await occurred failed
events --kind failed --kind link --kind pause >events.jsonl
kill "${pid[1]}"
wait "${pid[1]}"
gzip -9n <"$work/n1/events.db" >events.db.gz
cp "$work/n1/services.state" .

# init writes to fixed paths, so it gets private ones.
mkdir -p init "$work/etc/heartbeat" "$work/lib/heartbeat"
echo 'heartbeat:x:990:990::/:/bin/false' >"$work/etc/passwd"
printf '%s\n' heartbeat:x:990: heartbeat-app:x:991: >"$work/etc/group"
mount --bind "$work/etc" /etc
mount --bind "$work/lib" /var/lib
"$hb" init --name n1 --bind 127.31.2.1 --voters n1,n2,n3
cp /etc/heartbeat/agent.yaml /var/lib/heartbeat/bootstrap-voters init
mv /etc/heartbeat/agent.yaml /var/lib/heartbeat/keyring.json "$work"
"$hb" init --name n2 --join 127.31.2.1 --bind 127.31.2.2 --keyring "$work/keyring.json"
cp /etc/heartbeat/agent.yaml init/joined.yaml
