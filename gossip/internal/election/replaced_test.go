package election

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/election/lead"
)

// The other voters have lost their disks, so the new group does not know which one it replaces.
func TestVoterThatWasDeclaredGoneReportsNoMerge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1", "n2", "n3")
		defer c.end()
		found(t, c.nodes["n1"], "n1", "n2", "n3")
		c.end()

		rebuilt := newCluster(t, "n1", "n2", "n4")
		defer rebuilt.end()
		bootstrap := lead.Reconfiguration{Names: []string{"n1", "n2", "n4"}, New: true, Gone: []string{"n3"}, Previous: time.Second}
		if err := rebuilt.nodes["n1"].Arrange(t.Context(), bootstrap); err != nil {
			t.Fatal(err)
		}
		file := filepath.Join(rebuilt.dir, "n3")
		if err := os.Rename(filepath.Join(c.dir, "n3"), file); err != nil {
			t.Fatal(err)
		}
		n3 := rebuilt.start("n3")
		time.Sleep(10 * time.Second)
		wantDisplaced(t, n3, 0)
		if File(file).Written() {
			t.Error("n3 has kept the state of the replaced group")
		}
	})
}

// The larger cluster once lost a voter that had the same name as the only voter of the smaller one.
func TestMergeKeepsTheStateOfANamesakeOfALostVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		small, large := newCluster(t, "n4"), newCluster(t)
		defer small.end()
		defer large.end()
		large.dir = small.dir
		for _, name := range []string{"n1", "n2", "n3"} {
			large.start(name)
		}
		found(t, small.nodes["n4"], "n4")
		bootstrap := lead.Reconfiguration{Names: []string{"n1"}, New: true, Gone: []string{"n4"}, Previous: time.Second}
		if err := large.nodes["n1"].Arrange(t.Context(), bootstrap); err != nil {
			t.Fatal(err)
		}
		small.kill("n4")
		large.start("n4")
		time.Sleep(10 * time.Second)
		kept, _ := filepath.Glob(filepath.Join(small.dir, "n4"+goneSuffix+"*"))
		if len(kept) != 1 || !File(kept[0]).Written() {
			t.Errorf("n4 has kept %v, want the only copy of its group's state", kept)
		}
	})
}
