#!/usr/bin/env bash
# What `make check` runs: a quick answer for who changes a line. Vet, the quick tests (go test -short, without the race detector)
# and lint look first at the packages that differ from the upstream branch, committed or not, then at those that import
# them, then at the rest. The first failure ends it.
set -euo pipefail
cd "$(dirname "$0")/.."
go=${GO:-go}
module=$("$go" list -m)

# changed_files lists what differs from where this branch left its upstream; without an upstream, from the last commit.
changed_files() {
	local base
	base=$(git merge-base HEAD '@{upstream}' 2>/dev/null || echo HEAD)
	git diff --name-only "$base"
	git ls-files --others --exclude-standard
}

# packages_of reads names of files and prints the package that each belongs to, if any: testdata is its package's.
packages_of() {
	local file dir
	while read -r file; do
		dir=$(dirname "$file")
		until [ "$dir" = . ] || compgen -G "$dir/*.go" >/dev/null; do dir=$(dirname "$dir"); done
		[ "$dir" = . ] || echo "$module/$dir"
	done
}

# sorted reads packages, each with all that it and its tests import, and prints each behind its group.
sorted() {
	CHANGED=$changed awk '
		BEGIN { n = split(ENVIRON["CHANGED"], names); for (i = 1; i <= n; i++) changed[names[i]] = 1 }
		{
			group = "rest"
			for (i = 2; i <= NF; i++) if ($i in changed) group = "importers"
			print ($1 in changed ? "changed" : group), $1
		}'
}

doing="reading the packages"
trap 'echo "make check: $doing FAILED; the reason stands above" >&2' ERR
changed=$(changed_files 2>/dev/null | packages_of) || changed= # no git checkout: all packages are alike
groups=$("$go" list -f '{{.ImportPath}} {{join .Deps " "}} {{join .TestImports " "}} {{join .XTestImports " "}}' ./... | sorted)

doing="gofmt -l (gofmt -w FILE mends it)"
unformatted=$(gofmt -l cmd gossip membership scripts simulator)
[ -z "$unformatted" ] || { echo "$unformatted"; false; }

for group in changed importers rest; do
	packages=($(sed -n "s/^$group //p" <<<"$groups"))
	[ ${#packages[@]} -gt 0 ] || continue
	echo "== $group: ${packages[*]#"$module"/}"
	doing="go vet"
	"$go" vet -tags system "${packages[@]}"
	doing="go test -short"
	"$go" test -short -failfast -vet=off -timeout 5m "${packages[@]}" | grep -v 'no test files'
	doing="staticcheck"
	scripts/tool.sh tools.mod staticcheck -tags system "${packages[@]}"
done
echo "make check: passed; make test and make test-system run the slower tests"
