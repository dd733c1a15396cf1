#!/usr/bin/env bash
# Runs the given make targets one at a time, and ends with a summary. The summary repeats the first lines of each
# failure and the program's errors in it, because a crash names no test, and a long log may be cut.
#
# A part is 'TARGET [VARIABLE=VALUE...] [needs THING...]'. A THING is root, Docker, a program, or a $VARIABLE. Without
# it the part is skipped, which is a failure if CI=true.
set -uo pipefail
log=$(mktemp) || exit
trap 'rm -f "$log"' EXIT
failure='^( *--- FAIL| +heartbeat: |FAIL.|panic: |fatal error: |SIG[A-Z]+: |signal: |ThreadSanitizer|WARNING: DATA RACE|make.*Error)'

has() {
	case $1 in
	root) [ "$(id -u)" = 0 ] ;;
	Docker) docker info ;;
	\$*) local name=${1#\$} && [ -n "${!name:-}" ] ;;
	*) command -v "$1" ;;
	esac >/dev/null 2>&1
}

status=0 summary=() total=0
for entry in "$@"; do
	part=${entry%% needs *} lacking=
	needs=${entry#"$part"}
	for thing in ${needs# needs }; do has "$thing" || lacking+=" $thing"; done
	if [ -n "$lacking" ]; then
		summary+=("skipped make $part: needs$lacking")
		[ "${CI:-}" != true ] || status=1
		continue
	fi
	printf '\n=== make %s\n' "$part"
	SECONDS=0
	if "${MAKE:-make}" --no-print-directory $part 2>&1 | tee "$log"; then
		summary+=("passed  make $part ($SECONDS s)")
	else
		status=1
		summary+=("FAILED  make $part ($SECONDS s)")
		summary+=("$(grep -aE -m 10 -A 4 "$failure" "$log" | grep -av '^ok' | cut -c -300 | sed 's/^/        /')")
	fi
	total=$((total + SECONDS))
done
printf '\n=== summary\n'
printf '%s\n' "${summary[@]}" "$total s in all"
exit $status
