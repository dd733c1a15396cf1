#!/usr/bin/env bash
# What an idle cluster costs, beside the program of another commit: 100 nodes that join and idle for three minutes of
# virtual time. The two take turns, and each run has its own copy of the binary, for where its pages lie changes its speed.
#
#   [BASE=6bfede0] [PAIRS=10] scripts/idle-cost.sh BINARY
#
# Exit code: 1 when the median pair has over 2 % more bytes or 5 % more processor time, 2 when it could not run.
set -uo pipefail
export LC_ALL=C
new=$(realpath -e "$1") || exit 2
base=${BASE:-6bfede0}
dir=$(mktemp -d) || exit 2
trap 'rm -rf "$dir"' EXIT

git archive "$base" | tar -x -C "$dir" && make -s -C "$dir" build VERSION="$base" >&2 || exit 2

# play BINARY NAME SEED: writes the bytes of a node and second, and the seconds of processor time, to the file NAME.
play() {
	local TIMEFORMAT='time %U %S'
	cp "$1" "$dir/$2-$3" || exit 2
	{ time "$dir/$2-$3" simulate run idle --set nodes=100 --set duration=3m --seeds "$3"; } >"$dir/said" 2>&1 || { cat "$dir/said" >&2; exit 2; }
	awk '/^ +(UDP|TCP) bytes out/ {bytes += $4} /^time / {print bytes, $2 + $3}' "$dir/said" >>"$dir/$2"
}

for seed in $(seq "${PAIRS:-10}"); do
	((seed % 2)) && play "$new" new "$seed"
	play "$dir/bin/heartbeat" old "$seed"
	((seed % 2)) || play "$new" new "$seed"
done

# median EXPRESSION: over the pairs, whose fields are bytes and time of the base, then those of BINARY.
median() {
	paste "$dir/old" "$dir/new" | awk "{print $1}" | sort -g | awk '{v[NR] = $1} END {print (v[int((NR + 1) / 2)] + v[int(NR / 2) + 1]) / 2}'
}

bytes=$(median '$3 / $1') cpu=$(median '$4 / $2')
printf '%-28s %8s %8s %8s\n' "medians of ${PAIRS:-10} pairs" "$base" now ratio
printf '%-28s %8.1f %8.1f %8.3f\n' "bytes of a node and second" "$(median '$1')" "$(median '$3')" "$bytes"
printf '%-28s %8.2f %8.2f %8.3f\n' "seconds of processor time" "$(median '$2')" "$(median '$4')" "$cpu"
awk "BEGIN {exit !($bytes <= 1.02 && $cpu <= 1.05)}"
