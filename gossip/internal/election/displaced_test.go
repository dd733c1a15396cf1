package election

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/internal/election/lead"
)

// wantDisplaced checks the node's files that were set aside, and that it reports them.
func wantDisplaced(t *testing.T, n *node, count int) []string {
	t.Helper()
	time.Sleep(2 * displacedCheck)
	files, _ := filepath.Glob(filepath.Join(n.cluster.dir, n.name+".group-*"))
	reported := slices.ContainsFunc(n.problems(), func(p component.Problem) bool { return p.Code == "voter_displaced" })
	if len(files) != count || reported != (count > 0) {
		t.Fatalf("%s has set aside %v, want %d files; it reports %v", n.name, files, count, n.problems())
	}
	return files
}

// twoClusters returns one whose voter is n4, and a larger one whose voter n1 wins a merge.
func twoClusters(t *testing.T) (small, large *cluster) {
	small, large = newCluster(t, "n4"), newCluster(t)
	large.dir = small.dir
	for _, name := range []string{"n1", "n2", "n3"} {
		large.start(name)
	}
	t.Cleanup(small.end)
	t.Cleanup(large.end)
	found(t, small.nodes["n4"], "n4")
	found(t, large.nodes["n1"], "n1")
	return small, large
}

// The leader's command runs throughout, so both groups grant the same attempt.
func TestDisplacedVoterIsRestoredAndTokensDoNotFall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		small, large := twoClusters(t)
		first := next(t, want(t, small.nodes["n4"], "db", Options{}), Got, time.Minute).Held
		small.kill("n4")
		wantDisplaced(t, large.start("n4"), 1)
		w := want(t, large.nodes["n4"], "db", Options{Resume: lead.Held{Number: first.Number}})
		merged := next(t, w, Got, time.Minute).Held
		large.kill("n4")

		file := wantDisplaced(t, small.start("n4"), 1)[0]
		small.kill("n4")
		if err := os.Rename(file, filepath.Join(small.dir, "n4")); err != nil {
			t.Fatal(err)
		}
		n4 := small.start("n4")
		wantDisplaced(t, n4, 0)
		w = want(t, n4, "db", Options{Resume: merged})
		time.Sleep(3 * time.Second)
		n4.mu.Lock()
		held := w.lease.Held(small.Now())
		n4.mu.Unlock()
		if merged.Term <= first.Term || held.Term != merged.Term {
			t.Fatalf("the token went from %d to %d and %d", first.Term, merged.Term, held.Term)
		}
		w.End()
		if last := next(t, want(t, n4, "db", Options{}), Got, time.Minute).Held; last.Term <= merged.Term {
			t.Errorf("the restored voter granted token %d after %d", last.Term, merged.Term)
		}
	})
}

// The request to join another group can arrive before the gossip about that group.
func TestAddingAVoterKeepsItsStateOfAnotherGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		small, large := twoClusters(t)
		n4 := small.nodes["n4"]
		own, other := n4.List(t.Context()).Voters, large.nodes["n1"].List(t.Context()).Voters
		n4.Hear("n1", (&lead.Letter{Ask: 1, Summon: true, Forget: own.Group, Known: other}).Encode())
		if err := os.Remove(wantDisplaced(t, n4, 1)[0]); err != nil {
			t.Fatal(err)
		}
		wantDisplaced(t, n4, 0)
	})
}

func TestBootstrapDisplacesNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1", "n2", "n3")
		defer c.end()
		found(t, c.nodes["n1"], "n1", "n2", "n3")
		c.kill("n2")
		c.kill("n3")
		time.Sleep(10 * time.Second)
		anew := lead.Reconfiguration{Names: []string{"n1"}, New: true, Gone: []string{"n2", "n3"}}
		if err := c.nodes["n1"].Arrange(t.Context(), anew); err != nil {
			t.Fatal(err)
		}
		wantDisplaced(t, c.nodes["n1"], 0)
		wantDisplaced(t, c.start("n2"), 0)
	})
}

func TestDisplacedFilesAreBounded(t *testing.T) {
	f := &file{path: filepath.Join(t.TempDir(), "voter")}
	for group := range uint64(maxDisplaced + 2) {
		if err := os.WriteFile(f.path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := f.setAside(displacedSuffix, group); err != nil {
			t.Fatal(err)
		}
	}
	if files, err := f.displaced(displacedSuffix); len(files) != maxDisplaced || f.Written() {
		t.Errorf("the files are %v: %v", files, err)
	}
}
