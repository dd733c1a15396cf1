#!/usr/bin/env bash
# Runs every fuzz target of the repository, one after the other, and then the property tests with a new seed.
#
#   scripts/fuzz.sh [TIME]     TIME for each, default 10s
#
# A failing input is kept by Go in the package's testdata/fuzz and is part of its
# tests from then on. Status 1: a target failed.
set -euo pipefail
cd "$(dirname "$0")/.."

time=${1:-10s}
go=${GO:-go}
passed=0
failed=()
while read -r file target; do
  package=./$(dirname "$file")
  echo "=== $target in $package, $time"
  if "$go" test -tags system -run '^$' -fuzz "^$target\$" -fuzztime "$time" "$package"; then
    passed=$((passed + 1))
  else
    failed+=("$package $target")
  fi
done < <(git grep -o -E '^func Fuzz[A-Za-z0-9_]*' -- '*_test.go' | sed 's/:func / /')

# A failing property test prints its seed. Tests that reach rapid through a helper count too, so whole packages run.
while read -r package; do
  echo "=== property tests in $package"
  if RAPID_SEED=0 TEST_SKIP_SYSTEM=1 "$go" test -count=1 "$package"; then
    passed=$((passed + 1))
  else
    failed+=("$package property tests")
  fi
done < <(git grep -l '"pgregory.net/rapid"' -- '*_test.go' | sed 's|^|./|; s|/[^/]*$||' | sort -u)

for target in ${failed[@]+"${failed[@]}"}; do echo "FAILED: $target"; done
echo "$passed passed, ${#failed[@]} failed"
((${#failed[@]} == 0))
