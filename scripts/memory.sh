#!/usr/bin/env bash
# What `make bench-memory` runs: it prints the figures for "Memory" in docs/reference/measurements.md. It needs Linux.
#
#   scripts/memory.sh BINARY [MINUTE [WORKERS]]
#
# Three idle clusters are measured in that minute (6) of their lives. Before it, the workers (2000) join and leave a
# fourth cluster. If they take longer, the minute is a later one, and the output says which.
set -euo pipefail
heartbeat=$(realpath "$1") minute=${2:-6} workers=${3:-2000}
work=$(mktemp -d) network=127.$((2 + RANDOM % 250))
trap 'kill $(jobs -pr) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
cd "$work"
unset GOGC GOMAXPROCS
"$heartbeat" keygen --keyring keyring.json >/dev/null 2>&1

# start CLUSTER SIZE [VARIABLE=VALUE]
start() {
	for n in $(seq "$2"); do
		env "${@:3}" "$heartbeat" agent --name "n$n" --bind "$network.$1.$n" --join "$network.$1.1" --keyring keyring.json \
			--data-dir "$1-$n" --api "$network.$1.$n:7980" 2>"$1-$n.log" &
		pids[$1]+=" $!"
	done
}

# expect CLUSTER COUNT STATE fails unless the cluster's first agent lists that many members in that state.
expect() {
	local found
	found=$("$heartbeat" members --address "$network.$1.1:7980" -o json | grep -o "\"state\": *\"$3\"" | wc -l) || true
	[ "$found" = "$2" ] || { echo "$0: $found members are $3 instead of $2; run this on an idle machine" >&2 && exit 1; }
}

# megabytes CLUSTER prints the private memory of each agent.
megabytes() { for pid in ${pids[$1]}; do awk '/^RssAnon/ { printf "%.1f\n", $2 / 1024 }' "/proc/$pid/status"; done; }

switches() { for pid in ${pids[$1]}; do cat "/proc/$pid/task/"*/schedstat; done | awk '{ n += $3 } END { print n }'; }

environments=('' GOGC=100 GOMAXPROCS=1)
for cluster in 0 1 2; do start $cluster 5 ${environments[cluster]}; done
start 3 3
sleep 5
expect 3 3 alive

printf '| Workers that have left | Private memory of each agent, MB |\n|--:|---|\n'
left=0
for target in 0 $((workers / 5)) "$workers"; do
	# timeout exits with 124 when it stops a worker, which xargs reports as 123.
	seq $((left + 1)) "$target" | xargs -r -P8 -I{} timeout --foreground 1 "$heartbeat" agent --name worker-{} \
		--join "$network.3.1" --keyring keyring.json --data-dir none --bind "$network.3.4" --port 0 --api '' 2>workers.log ||
		[ $? = 123 ]
	left=$target
	sleep 1
	expect 3 "$left" left
	echo "| $left | $(megabytes 3 | xargs) |"
done
kill ${pids[3]}

[ "$SECONDS" -ge $((60 * (minute - 1))) ] || sleep $((60 * (minute - 1) - SECONDS))
printf '\nFrom second %d on:\n\n' "$SECONDS"
for cluster in 0 1 2; do before[cluster]=$(switches $cluster); done
sleep 60
printf '| Environment | Private memory, MB | Context switches per second |\n|---|--:|--:|\n'
for cluster in 0 1 2; do
	printf '| %s | %s | %d |\n' "${environments[cluster]:-Default}" \
		"$(megabytes $cluster | awk '{ sum += $1 } END { printf "%.1f", sum / NR }')" \
		$((($(switches $cluster) - before[cluster]) / (5 * 60)))
done
for cluster in 0 1 2; do expect $cluster 5 alive; done
