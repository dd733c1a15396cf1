#!/usr/bin/env bash
# What an idle cluster costs, beside the program of another commit: 100 nodes that join and idle for three minutes of
# virtual time, and real agents on loopback for a minute, which also pay for waking up and for system calls. Each run and
# each agent has its own copy of the binary, for where its pages lie changes its speed.
#
#   [BASE=6bfede0] [PAIRS=10] scripts/idle-cost.sh BINARY
#
# Exit code: 1 when the median pair has over 2 % more bytes or 5 % more processor time, 2 when it could not run.
set -uo pipefail
export LC_ALL=C
new=$(realpath -e "${1:?usage: scripts/idle-cost.sh BINARY}") || exit 2
base=${BASE:-6bfede0}
dir=$(mktemp -d) || exit 2
pairs=${PAIRS:-10}
declare -A pid spent
trap 'kill "${pid[@]}" 2>/dev/null; wait; rm -rf "$dir"' EXIT
trap 'exit 130' INT TERM

git archive "$base" | tar -x -C "$dir" && make -s -C "$dir" build VERSION="$base" >&2 || exit 2

# play BINARY NAME SEED: writes the bytes of a node and second, and the seconds of processor time, to the file NAME.
play() {
	local TIMEFORMAT='time %U %S'
	cp "$1" "$dir/$2-$3" || exit 2
	{ time "$dir/$2-$3" simulate run idle --set nodes=100 --set duration=3m --seeds "$3"; } >"$dir/said" 2>&1 || { cat "$dir/said" >&2; exit 2; }
	awk '/^ +(UDP|TCP) bytes out/ {bytes += $4} /^time / {print bytes, $2 + $3}' "$dir/said" >>"$dir/$2"
}

for seed in $(seq "$pairs"); do
	((seed % 2)) && play "$new" new "$seed"
	play "$dir/bin/heartbeat" old "$seed"
	((seed % 2)) || play "$new" new "$seed"
done

# start NAME NET NUMBER: an agent of that program's cluster.
start() {
	"$dir/$1-$3" agent --name "n$3" --bind "$2.$3" --api "$2.$3:7980" --join "$2.1" 2>>"$dir/log" &
	pid[$1$3]=$!
}

# milliseconds PID: the processor time of all its threads so far.
milliseconds() { awk '{ns += $1} END {print int(ns / 1e6)}' /proc/"$1"/task/*/schedstat; }

for i in $(seq "$pairs"); do
	start old 127.19.1 "$i"
	start new 127.19.2 "$i"
	sleep 0.13 # so that they do not all wake together
done
sleep 20 # until the start has died down
for agent in "${!pid[@]}"; do spent[$agent]=$(milliseconds "${pid[$agent]}"); done
sleep 60
for i in $(seq "$pairs"); do
	echo $(($(milliseconds "${pid[old$i]}") - spent[old$i])) $(($(milliseconds "${pid[new$i]}") - spent[new$i]))
done >"$dir/agents"
for net in 127.19.1 127.19.2; do
	alive=$("$new" members --address "$net.1:7980" --state alive --format names | wc -l)
	((alive == pairs)) || { echo "$alive of $pairs agents are alive at $net.1:" && tail "$dir/log"; exit 2; } >&2
done

# median EXPRESSION: over the pairs, whose fields are bytes and time of the base, those of BINARY, and the time of an agent of each.
median() {
	paste "$dir/old" "$dir/new" "$dir/agents" | awk "{print $1}" | sort -g | awk '{v[NR] = $1} END {print (v[int((NR + 1) / 2)] + v[int(NR / 2) + 1]) / 2}'
}

bytes=$(median '$3 / $1') cpu=$(median '$4 / $2') real=$(median '$6 / $5')
printf '%-28s %8s %8s %8s\n' "medians of $pairs pairs" "$base" now ratio
printf '%-28s %8.1f %8.1f %8.3f\n' "bytes of a node and second" "$(median '$1')" "$(median '$3')" "$bytes"
printf '%-28s %8.2f %8.2f %8.3f\n' "processor time of a run, s" "$(median '$2')" "$(median '$4')" "$cpu"
printf '%-28s %8.0f %8.0f %8.3f\n' "of a real agent, ms a minute" "$(median '$5')" "$(median '$6')" "$real"
awk "BEGIN {exit !($bytes <= 1.02 && $cpu <= 1.05 && $real <= 1.05)}"
