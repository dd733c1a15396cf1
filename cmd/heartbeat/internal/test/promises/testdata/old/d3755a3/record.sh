#!/usr/bin/env bash
# Wrote data/ and expected/, given a build of 4f195a2: record.sh PROGRAM. It needs Linux, root, curl and jq.
# definitions.json and tasks.txt are how that commit understood agent.yaml and tasks/.
set -euo pipefail
hb=$(realpath "$1") work=$(mktemp -d)
cd "$(dirname "$0")"
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
cp -r agent.yaml tasks "$work"
"$hb" config check --tasks "$work/tasks" "$work/agent.yaml"
export HEARTBEAT_ADDRESS=unix:$work/n1.sock
await() { until "$@" >/dev/null 2>&1; do sleep 0.2; done; }
get() { curl -fsS --unix-socket "$work/n1.sock" "http://localhost$1"; }

"$hb" agent --config "$work/agent.yaml" --set network.bind=127.31.2.1 --set network.port=17946 \
	--set "api.address=$HEARTBEAT_ADDRESS" --set "data_dir=$work/n1" &
n1=$!
await "$hb" members
"$hb" announce deploy v2.5
"$hb" lead voters --new --lease 3s n1
"$hb" lead run nightly --run monday -- true
"$hb" lead run nightly --run tuesday -- sh -c 'exit 7' || true
"$hb" lead eligible db n1 n2
"$hb" lead run db --eligible --lease 4s --priority 9 -- true
# A leader that dies before its first fence has succeeded leaves that duty in the voter's file.
for _ in 1 2; do
	rm -f "$work/fencing"
	"$hb" lead run power --lease 1s --fence "touch $work/fencing; sleep 60" -- true &
	await test -e "$work/fencing"
	kill -KILL $!
done
"$hb" sessions open client-1 --ttl 1h --idle 30m --note "cart 17"
"$hb" sessions open client-2 --ttl 1s --note "cart 18"
await sh -c "'$hb' sessions releases | grep client-2"
sleep 4 # for the lease of power to expire

rm -rf data expected
mkdir data expected
get /v1/leads | jq '{lease_ms, leads: [.leads[] | {name, term, lease_ms, run, eligible}]}' >expected/leads.json
get /v1/sessions | jq 'del(.sessions[] | .left_ms, .last_beat)' >expected/sessions.json
get /v1/sessions/releases | jq . >expected/releases.json
events() { "$hb" events --since 1h --follow=false -o jsonl "$@" | jq -c 'select(.kind != "lost" and .kind != "reset")'; }
events >expected/events.jsonl
events --kind lead >expected/lead-events.jsonl
kill $n1
wait $n1
for file in voter sessions.db events.db; do gzip -9n <"$work/n1/$file" >"data/$file.gz"; done
