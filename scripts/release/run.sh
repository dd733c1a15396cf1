#!/usr/bin/env bash
# What `make release` runs: the steps of steps.sh in their order, or only the named ones, and then a table of all.
#
#   scripts/release/run.sh [STEP...]
#
# reports/release has each step's log, and a record of its last run with a hash of its inputs. A step that has passed
# runs again only if that hash differs. Files count as they are in the working tree, so a commit repeats nothing.
set -uo pipefail
set -f # pathspecs are for Git to expand
cd "$(dirname "$0")/../.." || exit
export GIT_OPTIONAL_LOCKS=0 # under sudo, Git must not rewrite the user's index
records=reports/release
selected=$*

die() {
	echo "release: $*" >&2
	exit 2
}

# blobs prints the name and the Git hash of each file that matches the pathspecs. A pathspec that matches nothing is an
# error, because a renamed file would otherwise stop being an input.
blobs() {
	local names
	names=$(git ls-files --cached --others --exclude-standard --error-unmatch -- "$@") || return
	names=$(echo "$names" | grep -vxF "$(git ls-files --deleted)" | LC_ALL=C sort -u) || return
	echo "$names"
	echo "$names" | git hash-object --stdin-paths
}

# hash_inputs takes a step's command. For a make target it adds the recipe, so the rest of the Makefile is no input.
hash_inputs() {
	{
		echo "$* $platform ${also:-}"
		blobs $inputs || exit
		[ "$1" != make ] || "$@" --dry-run COMMIT=any || exit
	} | git hash-object --stdin
}

# hash_outputs covers the figures that a step has written, so that it runs again if they are discarded.
hash_outputs() { ${outputs:-true} 2>&1 | git hash-object --stdin; }

current_commit() {
	echo "$(git rev-parse --short=8 HEAD)$([ -z "$(git status --porcelain -- $inputs)" ] || echo +changes)"
}

set_key() {
	key=$(hash_inputs "$@") || die "cannot read the inputs of $name; correct them in scripts/release/steps.sh"
}

# load_record takes a step's command, and sets commit, result and seconds. It fails unless the step has run to its end
# on the present inputs.
load_record() {
	local recorded
	[ -f "$records/$name" ] && read -r recorded commit result seconds <"$records/$name" || return
	set_key "$@"
	[ "$recorded" = "$key-$(hash_outputs)" ]
}

# missing prints the first of a step's needs that this machine does not meet.
missing() {
	local need
	for need in ${needs:-}; do
		has "$need" >/dev/null 2>&1 || { echo "$need" && return; }
	done
}

is_selected() { [ -z "$selected" ] || [[ " $selected " == *" $name "* ]]; }

# steps.sh calls step NAME COMMAND... once for each of the three passes below.
step() {
	local name=$1 key commit result seconds
	shift
	"$pass" "$@"
}

list() { known+=" $name"; }

run() {
	is_selected || return 0
	if load_record "$@" && [ "$result" = passed ]; then return; fi
	set_key "$@"
	[ -z "$(missing)" ] || return 0
	printf '\n=== %s: %s\n' "$name" "$*"
	rm -f "$records/$name" # an interrupted step has no record
	commit=$(current_commit) result=passed SECONDS=0
	(unset inputs also outputs needs pass && "$@") </dev/null 2>&1 | tee "$records/$name.log" || result=FAILED
	echo "$key-$(hash_outputs) $commit $result $SECONDS" >"$records/$name" || die "cannot save the result of $name"
	ran+=" $name "
}

# report hashes the inputs again, because a later step or the user may have changed them during the run.
report() {
	local lacking
	if load_record "$@" && { [ "$result" = passed ] || [[ $ran == *" $name "* ]] || ! is_selected; }; then
		[[ $commit != *+changes ]] || commit=$(current_commit) # they may have been committed since
		[ "$result" != passed ] || passed=$((passed + 1))
		if [[ $ran != *" $name "* ]]; then
			result="$result earlier"
			is_selected || result="not run; $result"
		elif [ "$result" != passed ]; then
			result="$result: see $records/$name.log" status=1
		fi
		result="$result ($seconds s)"
	elif ! is_selected; then
		commit=- result="not run"
	elif lacking=$(missing) && [ -n "$lacking" ]; then
		commit=- result="skipped: needs $lacking"
		[ "${CI:-}" != true ] || status=1
	else
		commit=- result="OUTDATED: its inputs changed during the run" status=1
	fi
	printf '| %-18s | %-16s | %s |\n' "$name" "$commit" "$result"
}

git rev-parse --verify --quiet HEAD >/dev/null || die "this needs Git and a clone of the repository"
mkdir -p "$records" || exit
trap 'exit 130' INT TERM
source scripts/release/steps.sh

known='' ran='' passed=0 status=0
pass=list steps
for name in $selected; do
	[[ "$known " == *" $name "* ]] || die "unknown step $name; choose from:$known"
done
pass=run steps
printf '\n| %-18s | %-16s | %s |\n|---|---|---|\n' Step Commit Result
pass=report steps
set -- $known
printf '\n%d of %d steps have passed on this code.\n' "$passed" $#
exit $status
