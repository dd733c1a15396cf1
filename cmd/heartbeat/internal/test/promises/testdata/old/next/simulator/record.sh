#!/usr/bin/env bash
# Wrote the JSON files of this directory, given a build: record.sh PROGRAM. It needs Linux and root.
set -euo pipefail
hb=$(realpath "$1") samples=$(realpath "$(dirname "$0")") work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
cp "$samples/scenario.yaml" .

"$hb" simulate tune scenario.yaml --confirm 2 --jobs 1 --out tuned
cp tuned/tuning.json "$samples"

# A pause that the plan did not order causes wrong verdicts, and makes the run inconclusive.
cat >paused.yaml <<'END'
version: 1
name: paused
cluster: {nodes: 3, warmup: 2s, settings: {verdict.stall: 1s}}
duration: 30s
expect: [{false_positives: 0}]
END
"$hb" simulate run paused.yaml --engine netns --no-html --out paused &
run=$!
sleep 15
agent=$(pgrep --newest --parent $run)
kill -STOP "$agent"
sleep 8
kill -CONT "$agent"
wait $run || [ $? = 6 ]
cp paused/result.json "$samples"
