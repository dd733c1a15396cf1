#!/bin/sh
# Gives the module its public path, in every tracked file of this checkout. Review and commit the result.
#
#   scripts/rename-module.sh example.org/team/heartbeat
set -eu
cd "$(dirname "$0")/.."

new=${1:-}
if [ $# != 1 ] || ! printf '%s\n' "$new" | grep -Eqx '[a-z0-9-]+(\.[a-z0-9-]+)+(/[A-Za-z0-9_][A-Za-z0-9._~-]*)*'; then
	echo "usage: $0 PATH, where PATH is a module path such as example.org/team/heartbeat, without https://" >&2
	exit 2
fi
if ! git diff --quiet HEAD; then
	echo "$0: needs a Git checkout without uncommitted changes, so that you can undo the result" >&2
	exit 1
fi
old=$(tr -d '\r' <go.mod | sed -n 's/^module //p' | sed 's/\./\\./g')
gofmt=$("${GO:-go}" env GOROOT)/bin/gofmt
files=$(mktemp)
trap 'rm -f "$files"' EXIT
git grep -zIlE "$old" -- . ':!scripts/rename-module.sh' ':!docs/reference/cli.md' >"$files"

# The program and its directories have the module's first name too, so only these contexts count. Help texts keep their
# line breaks, and the upgrade test builds commits that have the old path.
LC_ALL=C xargs -0 sed -E -i.before-rename -e "/$old|public import path/!b" \
	-e '/cli\.version="\+commit/b' -e '/replacement \(heartbeat/b' \
	-e "s#(^|[^/A-Za-z0-9_.-])$old/(cmd/|gossip|membership|scripts/|simulator|[$]\(INTERNAL\))#\1$new/\2#g" \
	-e "s#\"$old/(p?)\"#\"$new/\1\"#g" \
	-e "s#(^module |^const module = \"|-replace |\`require )$old#\1$new#" \
	-e "s#^The module has no public import path.*#Add it to your module with \`go get $new\`.#" \
	<"$files"
find . -name '*.before-rename' -exec rm {} + # BSD sed needs a backup suffix
git diff -z --name-only -- '*.go' | xargs -0 "$gofmt" -w # the order of imports can change
echo "The module is now $new. Commit and tag it, then: CGO_ENABLED=0 go install $new/cmd/heartbeat@latest"
