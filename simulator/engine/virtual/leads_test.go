package virtual

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/simulator/engine"
	"heartbeat/simulator/testtier"
)

// belief is what a node has come to believe of a lead.
type belief struct {
	at    time.Duration
	node  int
	holds bool
}

func (n *notes) Held(at time.Duration, node int, _ string, holds bool) {
	n.clock(at)
	n.held = append(n.held, belief{at, node, holds})
}

// Nothing but a holder that goes takes a lead from it: a voter that is restarted goes on with what it has promised. Whoever leaves gives it back.
func TestLeadsAreHeldAndGivenBack(t *testing.T) {
	n, err := playYAML(t, 1, "version: 1\nname: test\ncluster: {nodes: 4, leads: {voters: n1, candidates: {db: [n2, n3]}}}\ntimeline:\n"+
		"  - {at: 5s, restart: {node: n1, down: 3s}}\n  - {at: 30s, restart: {node: n2, down: 10s, graceful: true}}\n  - {at: 60s, restart: {node: n3, down: 10s, graceful: true}}\n")
	if err != nil {
		t.Fatal(err)
	}
	if len(n.held) < 3 || n.held[0].at != 0 || !n.held[0].holds {
		t.Fatalf("the lead is not held from time 0 on, and then given back: %v", n.held)
	}
	for i, b := range n.held[1:] {
		leaves := []time.Duration{30 * time.Second, 60 * time.Second}
		if !b.holds && !slices.Contains(leaves, b.at) {
			t.Errorf("n%d loses the lead at %v, when nobody leaves", b.node+1, b.at)
		}
		if before := n.held[i]; b.holds && (before.holds || b.node == before.node || b.at-before.at > 500*time.Millisecond) {
			t.Errorf("n%d takes the lead at %v, after n%d has given it back at %v", b.node+1, b.at, before.node+1, before.at)
		}
	}
}

// Where letters take too long for voters to agree, the run is broken off, and says why.
func TestNobodyDecidesAboutLeads(t *testing.T) {
	_, err := playYAML(t, 1, "version: 1\nname: test\ncluster: {nodes: 4, profile: wan, leads: {voters: n1..n3, candidates: {db: n4}}}\nnetwork: {latency: 1400ms}\n")
	if !errors.Is(err, engine.ErrNoAgreement) || !strings.Contains(err.Error(), "n1") {
		t.Errorf("got %v", err)
	}
}

// What the format allows at the most and at the least, nodes take.
func TestBoundsOfLeadsAreThoseOfNodes(t *testing.T) {
	testtier.System(t)
	for voters, lease := range map[string]string{"n1": "3s", "n1..n5": "10m"} {
		n, err := playYAML(t, 1, "version: 1\nname: test\ncluster: {nodes: 5, leads: {voters: "+voters+", candidates: {db: n2}, lease: "+lease+"}}\nduration: 5s\n")
		if err != nil || len(n.held) != 1 {
			t.Errorf("voters %s, lease %s: %v, %v", voters, lease, n.held, err)
		}
	}
}

// A run leaves nothing behind however it ends: what its voters keep is on no disk of this machine.
func TestVotersNeedNoDisk(t *testing.T) {
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "missing"))
	n, err := playYAML(t, 1, "version: 1\nname: test\ncluster: {nodes: 3, leads: {voters: n1, candidates: {db: n2}}}\nduration: 5s\n")
	if err != nil || len(n.held) != 1 {
		t.Errorf("%v, %v", n.held, err)
	}
}
