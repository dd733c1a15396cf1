#!/usr/bin/env bash
# Runs a test binary for `go test -exec`, and appends to the file TEST_TIMES a line for the package and one for each
# test:
#
#   package SECONDS CPU_SECONDS DIRECTORY
#   test SECONDS DIRECTORY NAME
#
# Only verbose output has the times of tests. It is printed without the tests that have passed or were skipped.
set -u
log=$(mktemp) || exit
trap 'rm -f "$log" "$log.time"' EXIT
directory=${PWD#"$(cd "$(dirname "$0")/.." && pwd)"/}
TIMEFORMAT='%R %U %S'
{ time env -u TEST_TIMES "$@" -test.v=true >"$log" 2>&1; } 2>"$log.time"
status=$?
{
	tail -n 1 "$log.time" | tr , . | awk -v dir="$directory" '{ printf "package %.0f %.0f %s\n", $1, $2 + $3, dir }'
	awk -v dir="$directory" '/^--- (PASS|FAIL): / { gsub(/[(s)]/, "", $4); print "test", $4, dir, $3 }' "$log"
} >>"$TEST_TIMES"
awk '
	NR == FNR { if (/^--- (PASS|SKIP): /) passed[$3] = 1; next }
	/^=== (RUN|PAUSE|CONT|NAME) / { test = $3; sub(/\/.*/, "", test) }
	/^--- (PASS|SKIP|FAIL): / { test = $3 }
	/^(PASS|FAIL)$|^(panic|fatal error|SIG[A-Z]+|testing|replay with|seedtest): |^(WARNING: DATA RACE|Test[^ ]*: )/ { test = "" }
	!(test in passed)
' "$log" "$log"
exit $status
