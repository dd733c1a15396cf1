#!/usr/bin/env bash
# Runs the given make targets one at a time, and ends with a summary. The summary repeats the first lines of each
# failure, because a crash names no test, and a long log may be cut.
set -uo pipefail
log=$(mktemp) || exit
trap 'rm -f "$log"' EXIT
failure='^( *--- FAIL|FAIL.|panic: |fatal error: |SIG[A-Z]+: |signal: |ThreadSanitizer|WARNING: DATA RACE|make.*Error)'

status=0 summary=()
for part in "$@"; do
	printf '\n=== make %s\n' "$part"
	SECONDS=0
	if "${MAKE:-make}" --no-print-directory "$part" 2>&1 | tee "$log"; then
		summary+=("passed  make $part ($SECONDS s)")
	else
		status=1
		summary+=("FAILED  make $part ($SECONDS s)")
		summary+=("$(grep -aE -m 10 -A 4 "$failure" "$log" | grep -av '^ok' | cut -c -200 | sed 's/^/        /')")
	fi
done
printf '\n=== summary\n'
printf '%s\n' "${summary[@]}"
exit $status
