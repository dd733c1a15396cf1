//go:build unix && system

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
	"heartbeat/simulator/testtier/browsertest"
)

const watched = `version: 1
name: watched
cluster: {nodes: 5}
duration: 20s
timeline:
  - {at: 5s, kill: {node: n3}}
expect:
  - {detected: {node: n3, by: all-live, max: 20s}}
`

// A simulation is shown while it runs, and what is really the case beside what the
// nodes believe.
//
// The test's Ctrl-C at the end is one after the scenario's end: no interruption.
func TestPageShowsASimulation(t *testing.T) {
	testtier.System(t)
	// A skip after the simulation has started would interrupt it, which its cleanup reports as a failure.
	browsertest.Need(t, "the page of a simulation")
	t.Parallel() // it mostly waits
	file := filepath.Join(t.TempDir(), "watched.yaml")
	if err := os.WriteFile(file, []byte(watched), 0o600); err != nil {
		t.Fatal(err)
	}
	_, address := openedPage(t, "simulate", "run", file, "--watch", "--speed", "10")
	const over = "Ground truth: kill n3 at 00:05. The scenario is over: Ctrl-C in the terminal prints its report."
	b := openPage(t, address, address)
	b.says("headline", "4 of 5 members are up")
	b.says("views", "No response from n3.")
	b.says("truth", over)
	if text := browsertest.Eval[string](b.Page, "(truth.members.n2 = 'frozen', draw(), document.querySelector('#rows .disputed .tags').innerText)"); text != "really frozen" {
		t.Errorf("what the node gets wrong is marked by %q", text)
	}
	b.Run("pick('n3')")
	eventually(t, func() error {
		if text := browsertest.Eval[string](b.Page, "document.querySelector('aside').innerText"); !strings.Contains(text, "declares n3 failed") || !strings.Contains(text, "\n00:0") {
			return fmt.Errorf("the story of n3 is %q", text)
		}
		return nil
	})
	b.shoot("simulation")
	if bad := browsertest.Eval[[]string](b.Page, faint); len(bad) > 0 {
		t.Errorf("contrast too low: %q", bad)
	}
	b.Run("lookAs(3)")
	b.says("headline", "4 of 5 members are up")
	b.says("truth", over)
	b.Quiet()
}

func TestPageOfASimulationShowsRelays(t *testing.T) {
	testtier.System(t)
	browsertest.Need(t, "the page of a simulation")
	t.Parallel()
	_, address := openedPage(t, "simulate", "run", "bridge", "--set", "for=60s", "--set", "duration=90s", "--watch", "--speed", "10")
	b := openPage(t, address, address)
	shows := func(id, pattern string, want int) {
		eventually(t, func() error {
			got := browsertest.Eval[string](b.Page, "$('"+id+"').innerText")
			if len(regexp.MustCompile(pattern).FindAllString(got, -1)) != want {
				return fmt.Errorf("want %q %d times in %q", pattern, want, got)
			}
			return nil
		})
	}
	shows("rows", `via n[23]\b`, 2) // n1's relay is n3, or n2 at the start of a chain
	b.shoot("simulated-bridge")
	shows("truth", "The scenario is over", 1)
	shows("rows", "via n", 0)
}
