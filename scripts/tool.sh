#!/bin/sh
# Runs a Go tool from a module file of its own. -modfile does not work in a workspace, so the tool is built outside it.
# It runs inside, so that linters see the dependencies of a build.
#
#   scripts/tool.sh MODFILE TOOL [ARGUMENTS...]
set -eu
locate() { "${GO:-go}" tool -n -modfile="$1" "$2"; }
tool=$(locate "$@")
[ -x "$tool" ] || tool=$(locate "$@") # the call that builds the tool can print a temporary path
shift 2
PATH=$("${GO:-go}" env GOROOT)/bin:$PATH exec "$tool" "$@"
