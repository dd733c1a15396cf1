#!/bin/sh
# Prints the version, the commit or the commit's time (in Unix seconds) of this source tree, with or without its history:
#
#   source.sh version|commit|time
cd "$(dirname "$0")/../.." || exit

# git archive fills this in: see .gitattributes.
archived='$Format:%H %ct$'
case $archived in
\$*)
	origin=$([ -e .git ] && git log -1 --format='%H %ct' 2>/dev/null) || origin='unknown 0'
	[ "$1" != commit ] || [ ! -e .git ] || git diff --quiet HEAD 2>/dev/null || changes=+changes
	;;
*) origin=$archived ;;
esac

case $1 in
version) sed -n 's/^const release = "\(.*\)"$/\1/p' cmd/heartbeat/internal/cli/version.go ;;
commit) echo "$(echo "$origin" | cut -c1-12 | cut -d' ' -f1)${changes:-}" ;;
time) echo "${origin#* }" ;;
*) echo "usage: source.sh version|commit|time" >&2; exit 2 ;;
esac
