# The steps of a release, which run.sh reads. Each is "step NAME COMMAND...", after these variables:
#
#   inputs   Git pathspecs of the files that its result depends on
#   also     any other input, as text
#   outputs  a command that prints what it writes into the manual
#   needs    what the machine must have, as arguments of has

# A variable that narrows a target must not let a part pass for the whole.
unset MAKEFLAGS MAKELEVEL FLAGS TESTFLAGS ONLY PACKAGE TEST SEED RAPID_SEED DURATION WORKLOADS FAULTS NODES

go=${GO:-go}
platform=$("$go" env GOVERSION GOOS GOARCH) || die "this needs Go"

has() {
	case $1 in
	root) [ "$(id -u)" = 0 ] ;;
	Linux) [ "$(uname)" = Linux ] ;;
	Docker) docker info ;;
	SERF=BINARY) [ -x "${SERF:-}" ] ;;
	VULNDB=DIRECTORY_OR_URL) [ -n "${VULNDB:-}" ] ;;
	*) command -v "$1" ;;
	esac
}

# sources prints the files of this module that the packages are built from, and so no test and no page of the manual.
sources() {
	local each='{{$.Dir}}/{{.}}{{"\n"}}{{end}}'
	printf '%s\n' go.mod
	"$go" list -deps -f "{{if and .Module .Module.Main}}{{range .GoFiles}}$each{{range .EmbedFiles}}$each{{end}}" "$@" |
		cut -c "$((${#PWD} + 2))-"
}

# figure prints a figure as the manual has it, and the plots that follow its name.
figure() {
	sed -n "/<!-- figure: $1 -->/,/<!-- end of figure: $1 -->/p" docs/reference/measurements.md README.md
	shift
	for plot; do cat "docs/images/$plot.svg"; done
}

# vulnerabilities identifies the database. One on a server counts as changed every day.
vulnerabilities() {
	case ${VULNDB:-} in
	'') ;;
	http://* | https://*) date -u +%F ;;
	*) find "${VULNDB#file://}" -name '*.json' | LC_ALL=C sort | git hash-object --stdin-paths | git hash-object --stdin ;;
	esac
}

internal=cmd/heartbeat/internal
cli=$internal/cli

# No measurement depends on these: they only word a finding, or answer a request that no measurement sends. An edit
# there can make a seed draw another sample, as any new build can, but from the same distribution.
wording=":!membership/internal/reason/ :!gossip/internal/base/cause/ :!gossip/usertext/words/
	:!gossip/internal/status/ :!gossip/internal/doctor/ :!gossip/httpapi/why*.go :!gossip/httpapi/story.go
	:!gossip/httpapi/episode.go :!gossip/httpapi/status.go :!gossip/httpapi/problems.go"

# The simulated nodes of the figures have no API. The agent's inputs omit the other commands and the simulator.
simulated="$(sources ./scripts/figures ./simulator/cmd/overlay ./simulator/cmd/heartbeat-simulator)
	$wording :!gossip/httpapi/ :!scripts/figures/evidence.go" &&
	agent="$(sources ./$internal/agent) cmd/heartbeat/main.go $cli/agent.go $cli/config.go $wording" &&
	leadrun="$(sources ./$internal/runners/leadrun) $cli/lead_run*.go $cli/address*.go" &&
	releaser="$(sources ./$internal/runners/releaser) $cli/sessions_releases.go" &&
	chaos="$(sources ./cmd/heartbeat ./scripts/chaos) docs/start/three-hosts.md" ||
	die "cannot list the files of the packages"
database=$(vulnerabilities) || die "cannot read VULNDB=$VULNDB; name a directory or a URL"

code=". :!*.md :!docs/images/ :!.github/ :!scripts/release/steps.sh"
# System tests run the examples of the guides. Only `make test` checks the text of these pages.
guides=". :!docs/reference/measurements.md :!docs/images/ :!CHANGELOG.md :!CONTRIBUTING.md :!ARCHITECTURE.md :!.github/
	:!scripts/release/steps.sh"

# part NAME INPUTS [PLOT...] is a part of `make figures`.
part() {
	inputs="$simulated $2" outputs="figure $1 ${*:3}" step "figures-$1" make figures PARTS="$1"
}

# tool NAME prints the pathspecs of a program below scripts.
tool() { echo "scripts/$1/ scripts/internal/ :!*_test.go"; }

# The checks that most often lead to a change of code come first. The measurements rewrite the manual, so the tests
# that read it follow them.
steps() {
	inputs=$code step vet make vet
	inputs=$code step lint make lint
	inputs="*.go go.mod tools.mod :!*_test.go" also=$database needs=VULNDB=DIRECTORY_OR_URL \
		step vulncheck make vulncheck
	inputs="membership/ scripts/terms/ go.mod" step terms make terms
	inputs=.ci/tools needs="root apt-get Docker" step tools env CI=true .ci/tools
	inputs=$code needs=cc step race make race
	inputs=$code needs="Linux root cc nft" step test-kernel make test-kernel CI=true
	inputs="gossip/ membership/ simulator/ cmd/blobstore/ scripts/test.sh go.mod :!*.md" \
		step explore make explore MINUTES=30
	inputs=$chaos needs="Linux root nft mkfs.ext4 haproxy nginx" step chaos make chaos

	part small "scripts/compare/ :!*_test.go"
	part detection "scripts/compare/ :!*_test.go" detection pauses load
	part capacity scripts/scenarios/capacity.yaml
	part topologies "scripts/topologies/ :!*_test.go"
	part load $cli/simulate_load.go
	part steady ''
	part third 'scripts/scenarios/third-*.yaml'
	part spread '' spread

	inputs="$agent $(tool overload)" also=$([ ! -f "${SERF:-}" ] || git hash-object "$SERF") \
		needs="Linux root ip nft SERF=BINARY" step overload make overload
	inputs="$agent scripts/memory.sh" needs=Linux step memory make bench-memory
	inputs="$agent $leadrun $(tool takeovers)" needs="Linux root ip nft keepalived" step failover make takeovers
	inputs="$agent $(tool bench-lookups)" needs="Linux unbound" step lookups make bench-lookups
	inputs="$agent $releaser $(tool bench-sessions)" needs="Linux redis-server" step sessions make bench-sessions
	inputs="docs/reference/measurements.md scripts/figures/" outputs="figure evidence" \
		step figures-evidence make figures PARTS=evidence

	local system="Linux root Docker nft nginx chromium-headless-shell"
	inputs=. step test scripts/bare.sh make test
	inputs=$guides needs=$system step test-long make test-long CI=true ONLY=ci
	inputs=$guides needs=$system step test-e2e make test-e2e CI=true ONLY=ci
	inputs=$guides needs=$system step test-long-release make test-long CI=true ONLY=release
	inputs=$guides needs=$system step test-e2e-release make test-e2e CI=true ONLY=release
	inputs=. also=$(git rev-parse HEAD) outputs="cat bin/package/SHA256SUMS" step package make package
}
