#!/bin/sh
# Fails for each function that no program reaches. A test alone does not keep a function alive: it may be checking a
# copy that the product does not use. deadcode.allow lists the exceptions.
set -eu
cd "$(dirname "$0")/.."
found=$(scripts/tool.sh tools.mod deadcode -tags system ./...)
allowed=$(grep -v -e '^#' -e '^$' scripts/deadcode.allow)
if printf '%s' "$found" | grep -v -E -e "$allowed"; then
	echo "Call or delete these functions. If they are for embedders or tests, list them in scripts/deadcode.allow." >&2
	exit 1
fi
