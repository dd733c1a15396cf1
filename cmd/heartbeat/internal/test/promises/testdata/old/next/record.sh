#!/usr/bin/env bash
# Wrote this directory, given a build and its image: record.sh PROGRAM IMAGE. It needs Linux, root and Docker.
set -euo pipefail
[ -n "${ISOLATED:-}" ] || ISOLATED=1 exec unshare --net "$0" "$@"
hb=$(realpath "$1") image=$2 work=$(mktemp -d) box=heartbeat-sample-$$
cd "$(dirname "$0")"
trap 'kill $(jobs -p) 2>/dev/null || true; wait; docker rm --force "$box"-{a,b,cut} >/dev/null; rm -rf "$work"' EXIT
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

# The ranges of run IDs have start times. A check accepts an expired certificate.
agent 1
sleep 3
"$hb" lead voters --new --lease 3s n1
for run in $(seq 40); do "$hb" lead run release --run "build-$run" -- true; done
curl --silent --show-error --fail-with-body --unix-socket "$work/n1.sock" localhost/v1/services \
	--json '{"name": "legacy", "port": 8443, "checks": [{"http": "https://127.0.0.1:8443/", "tls_allow_expired": true}]}'
stop 1
gzip -9n <"$work/n1/voter" >voter.gz
cp "$work/n1/services.state" .

# n5 stops, and is expected back. A hook reports the failure of n4. It holds those of n2 and n3, which cost n1 its
# majority.
rm -r "$work/n1"
agent 1
for n in 2 3 4 5; do agent $n --join 127.0.0.1:7946; done
mkdir "$work/tasks"
echo 'hooks: {replace: {kind: failed, failed_for: 1s, command: [/bin/true]}}' >"$work/tasks/hooks.yaml"
sleep 40 # until the members count for the majority
"$hb" tasks run --dir "$work/tasks" --control "$work/tasks.sock" --state-dir "$work/hooks" &
pid[0]=$!
sleep 3
kill -KILL "${pid[4]}"
sleep 15
stop 5
sleep 3
kill -KILL "${pid[2]}" "${pid[3]}"
sleep 20
stop 0
stop 1
cp "$work/hooks/replace.hook" "$work/n1/members.snapshot" .

# The majority has removed n4, and has admitted it again after its return. Then it has removed n5.
rm -r "$work"/n[1-5]
agent 1
for n in 2 3 4 5; do agent $n --join 127.0.0.1:7946; done
sleep 40
kill -KILL "${pid[4]}"
sleep 45
agent 4 --join 127.0.0.1:7946
kill -KILL "${pid[5]}"
sleep 45
mkdir -p removals
cp "$work/n1/members.snapshot" removals
for n in 1 2 3 4; do stop $n; done

# A container of the Compose project "tools" makes a partition, which its helpers carry as a label.
for side in a b; do docker run --detach --name "$box-$side" "$image" agent; done
docker run --name "$box-cut" --user 0 --network none --volume /var/run/docker.sock:/var/run/docker.sock \
	--label com.docker.compose.project=tools --label com.docker.compose.oneoff=True \
	"$image" fault partition "$box-a" "$box-b" --for 20s &
cut=$!
sleep 12
docker ps --filter label=heartbeat.partition --format '{{.Label "heartbeat.partition"}}' | grep "$box" | sort -u >partition.json
wait $cut
