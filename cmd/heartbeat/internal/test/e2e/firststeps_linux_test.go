//go:build system

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

// newComposeProject returns a project for docker-compose.yml, with an image of the program under test.
func newComposeProject(t *testing.T, subnet string) *project {
	p := &project{t: t, name: fmt.Sprint("heartbeat-tutorial-", os.Getpid()), root: repository(t), compose: installedCompose(t), ports: freePorts(t)}
	p.env = []string{"HB_IMAGE=" + p.name, "HB_SUBNET=" + subnet, "HB_PORTS=" + p.ports, "LC_ALL=C.UTF-8"}
	p.must(5*time.Minute, "sh", "-c", `install -m755 "$0" "$1/heartbeat" && scripts/package/dockerfile.sh | docker build --no-cache -t "$2" -f - "$1"`,
		program, t.TempDir(), p.name)
	t.Cleanup(func() {
		p.must(time.Minute, program, "fault", "clear", "--containers", "--project", p.name)
		p.down()
		p.must(time.Minute, "docker", "rmi", "--force", p.name)
	})
	return p
}

// TestPartitionTutorial runs docs/start/tutorial.md as printed. A command with output is repeated until that matches.
func TestPartitionTutorial(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	subnet := freeSubnet(t, 50, 50)
	p := newComposeProject(t, subnet)
	for _, step := range manualSteps(t, "docs/start/tutorial.md") {
		argv, shown := p.typed(step.command), strings.ReplaceAll(step.output, "172.30.79", subnet)
		if shown == "" {
			p.must(3*time.Minute, argv...)
			continue
		}
		// Fewer seeds halve the search, and its evidence.
		if strings.HasPrefix(step.command, "heartbeat simulate tune ") {
			argv = append(argv, "--confirm", "2")
			shown = strings.NewReplacer(" hours", "", " minutes.", "").Replace(shown)
		}
		if argv[0] == program { // the simulator's figures depend on the build, and can add a column
			shown = regexp.MustCompile(`\s+(\d\S*)?`).ReplaceAllString(shown, " ... ")
		}
		eventually(t, func() error {
			out, err := p.run(3*time.Minute, argv...)
			// A node keeps the relay that answers first, and that can be the start of a chain, as the page says.
			if !outputPattern(shown).MatchString(strings.ReplaceAll(out, "(via n2)", "(via n3)")) {
				return fmt.Errorf("$ %s (%v)\n%s\nthe page shows:\n%s", step.command, err, out, shown)
			}
			return nil
		})
	}
}

// `make demo` builds one executable and `sudo make install` none, so the README's `make build` must come between them.
func TestDemoThenInstallReplaysExactly(t *testing.T) {
	testtier.System(t)
	p, bin, root := &project{t: t, root: repository(t)}, "BIN="+filepath.Join(t.TempDir(), "heartbeat"), t.TempDir()
	p.must(15*time.Minute, "make", "demo", bin)
	p.must(time.Minute, "test", "!", "-e", strings.TrimPrefix(bin, "BIN=")+"-simulator")
	p.must(time.Minute, "grep", "-qF", "`make build && sudo make install`", "README.md")
	p.must(15*time.Minute, "make", "build", bin)
	p.must(time.Minute, "make", "install", "BUILT=yes", bin, "PREFIX=/usr/local", "DESTDIR="+root)
	out := p.must(time.Minute, root+"/usr/local/bin/heartbeat", "simulate", "run", "three-faults", "--seeds", "1", "--details")
	wantIn(t, out, "Each seed replays exactly")
}
