package sessions

import (
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// A first open would not survive so early a crash.
func TestNewEpochSurvivesACrash(t *testing.T) {
	for _, tc := range []struct {
		name         string
		nodes, opens int
		crashAfter   time.Duration
		hostDies     bool
	}{
		{"the host dies", 3, 1, 2 * time.Millisecond, true},
		{"the agent restarts", 3, 1, 2 * time.Millisecond, false},
		{"after a burst", 3, 5, 25 * time.Millisecond, false},
		{"without replicas", 1, 1, 2 * time.Millisecond, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newClusterWith(tc.nodes, testConfig, t.TempDir())
				defer c.end()
				n1 := c.nodes["n1"]
				open(t, n1, "a", 10*time.Second)
				time.Sleep(3 * time.Second)
				for range tc.opens {
					time.Sleep(time.Millisecond)
					open(t, n1, "a", 10*time.Second)
				}
				stored, _ := n1.Get("a")
				time.Sleep(tc.crashAfter)
				c.kill("n1", tc.hostDies)
				if !tc.hostDies {
					c.start("n1")
				}
				time.Sleep(20 * time.Second)
				var epochs []uint64
				for _, n := range c.nodes {
					releases, _ := n.Pending(10)
					for _, r := range releases {
						epochs = append(epochs, r.Session.Epoch)
					}
				}
				if len(epochs) != 1 || epochs[0] != stored.Epoch {
					t.Errorf("the releases have the epochs %v, want only %d", epochs, stored.Epoch)
				}
			})
		})
	}
}

func TestNewEpochSurvivesACrashOfAllAgents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWith(3, testConfig, t.TempDir())
		defer c.end()
		open(t, c.nodes["n1"], "a", time.Hour)
		time.Sleep(3 * time.Second)
		open(t, c.nodes["n1"], "a", time.Hour)
		stored, _ := c.nodes["n1"].Get("a")
		time.Sleep(100 * time.Millisecond)
		c.end()
		if restored, _ := c.start("n1").Get("a"); restored.Epoch != stored.Epoch {
			t.Errorf("the restored epoch is %d, want %d", restored.Epoch, stored.Epoch)
		}
	})
}

func TestRepeatedOpensDoNotHastenAFailingStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWith(1, testConfig, t.TempDir())
		defer c.end()
		if err := os.MkdirAll(c.file("n1")+"/in-the-way", 0o700); err != nil {
			t.Fatal(err)
		}
		for range 50 {
			open(t, c.nodes["n1"], "a", time.Hour)
			time.Sleep(reopenGap)
		}
		if failures := c.nodes["n1"].Stats().StoreErrors; failures != 1 {
			t.Errorf("%d commits failed in a second, want 1", failures)
		}
	})
}

func TestRepeatedOpensShareMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(2)
		defer c.end()
		for range 200 {
			open(t, c.nodes["n1"], "a", time.Hour)
			time.Sleep(time.Millisecond)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.sent > 20 {
			t.Errorf("200 opens in 200 ms took %d messages, want about 10", c.sent)
		}
	})
}
