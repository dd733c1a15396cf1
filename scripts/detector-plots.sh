#!/usr/bin/env bash
# Measures and draws a chart of docs/measurements.md.
# Results that exist in reports/plots/ are reused, so an interrupted run can continue; delete them to measure again.
#
#   scripts/detector-plots.sh BINARY load|pauses [FLAG OF simulate run...]
set -euo pipefail
bin=$1 chart=$2 flags=("${@:3}")
dir=reports/plots/$chart
mkdir -p "$dir"

# point SERIES X SCENARIO
point() {
	local arm=()
	if [[ $1 == memberlist* ]]; then
		arm=(--set detector=memberlist --set heal.interval=0 --set sync.digest=false --set sync.interval=30s)
	fi
	echo "{version: 1, name: $chart, $3}" >"$dir/scenario.yaml"
	[ -e "$dir/$1/$2/result.json" ] ||
		"$bin" simulate run "$dir/scenario.yaml" "${arm[@]}" "${flags[@]}" --no-html --out "$dir/$1/$2" >/dev/null
}

# idle SERIES NODES WARMUP DURATION
idle() { point "$1" "$2" "cluster: {nodes: $2, warmup: $3, join: {converged: true}}, network: {latency: 1ms, jitter: 500us}, duration: $4"; }

# pause SERIES SECONDS MACHINE
pause() {
	point "$1" "$2" "cluster: {nodes: 10, join: {converged: true}}, network: {latency: 2ms, jitter: 1ms, loss: 0.5%},
  seeds: 1-20, duration: $(($2 + 6))s, timeline: [{at: 1s, for: $2s, pause: {nodes: one, machine: $3}}]"
}

for arm in heartbeat memberlist; do
	if [ "$chart" = pauses ]; then
		for seconds in 2 3 4 5 6 7 8; do
			pause "$arm, stopped process" $seconds false
			pause "$arm, frozen host" $seconds true
		done
	else
		# Each duration is a whole number of memberlist's push/pull intervals at that size.
		for size in 10:120s 30:120s 100:90s 300:150s; do
			idle $arm "${size%:*}" 40s "${size#*:}"
		done
	fi
done
if [ "$chart" = load ]; then
	idle heartbeat 1000 5s 120s
	idle heartbeat 3000 3s 10s # needs 14 GB of memory
fi
go run ./scripts/plot "$chart" "$dir" >"docs/images/$chart.svg"
