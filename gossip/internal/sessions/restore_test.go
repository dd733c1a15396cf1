package sessions

import (
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/sessions/session"
)

// rename restarts the first hosts together, with another prefix in their names.
func (c *cluster) rename(t *testing.T, hosts int, from, to string) {
	time.Sleep(2 * time.Second)
	c.hadNames = func(string, string) bool { return true }
	for i := 1; i <= hosts; i++ {
		c.kill(fmt.Sprint(from, i), false)
	}
	for i := 1; i <= hosts; i++ {
		if err := os.Rename(c.file(fmt.Sprint(from, i)), c.file(fmt.Sprint(to, i))); err != nil {
			t.Fatal(err)
		}
		c.start(fmt.Sprint(to, i))
	}
}

func TestRenamedHostsReleaseTheirSessions(t *testing.T) {
	for _, tc := range []struct{ nodes, renamed int }{{1, 1}, {3, 1}, {3, 3}} {
		synctest.Test(t, func(t *testing.T) {
			c := newClusterWith(tc.nodes, testConfig, t.TempDir())
			defer c.end()
			openMany(t, c.nodes["n1"], 20, time.Hour)
			c.rename(t, tc.renamed, "n", "web")
			open(t, c.nodes["web1"], "u0", time.Hour)
			time.Sleep(time.Minute)
			if released := c.released(session.Lost); len(released) != 19 || released["u0"] > 0 {
				t.Errorf("%+v: released %v, want all but the reconnected u0", tc, released)
			}
			c.kill("web1", false)
			c.hadNames = nil
			if open := c.start("web1").All(); len(open) != 1 {
				t.Errorf("%+v: %d sessions are open after another restart, want 1", tc, len(open))
			}
		})
	}
}

func TestLoneHostRestartsSoonAfterItsRename(t *testing.T) {
	for _, last := range []string{"web", "db"} {
		synctest.Test(t, func(t *testing.T) {
			c := newClusterWith(1, testConfig, t.TempDir())
			defer c.end()
			openMany(t, c.nodes["n1"], 20, time.Hour)
			c.rename(t, 1, "n", "web")
			open(t, c.nodes["web1"], "a", time.Hour)
			c.rename(t, 1, "web", last)
			open(t, c.nodes[last+"1"], "a", time.Hour)
			time.Sleep(time.Minute)
			if released := len(c.released(session.Lost)); released != 20 {
				t.Errorf("%s1 released %d of 20 sessions", last, released)
			}
		})
	}
}

func TestHostReturnsToItsFormerName(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		for away, want := range map[time.Duration]int{time.Second: 20, time.Minute: 0} {
			synctest.Test(t, func(t *testing.T) {
				c := newClusterWith(nodes, testConfig, t.TempDir())
				defer c.end()
				openMany(t, c.nodes["n1"], 20, time.Hour)
				c.rename(t, 1, "n", "web")
				time.Sleep(away)
				c.rename(t, 1, "web", "n")
				time.Sleep(time.Minute)
				ids := map[string]bool{} // releases can be repeated
				for _, n := range c.nodes {
					releases, _ := n.Pending(100)
					for _, r := range releases {
						ids[r.Session.ID] = true
					}
				}
				pending := len(ids)
				if open := len(c.nodes["n1"].All()); open != want || open+pending != 20 {
					t.Errorf("%d nodes, away for %v: %d open and %d pending, want %d of 20 open", nodes, away, open, pending, want)
				}
			})
		}
	}
}

// All agents crash, and n3 restarts where it reaches only a new host.
func TestNewHostIsNoFormerMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWith(3, testConfig, t.TempDir())
		defer c.end()
		openMany(t, c.nodes["n1"], 20, time.Hour)
		time.Sleep(2 * time.Second)
		c.end()
		c.start("new")
		for range 2 { // another restart must not make it one
			c.start("n3")
			time.Sleep(time.Minute)
			if released := len(c.released(session.Lost)); released > 0 {
				t.Fatalf("the smaller side released %d sessions", released)
			}
			c.kill("n3", false)
		}
		c.kill("new", false)
		c.start("n3")
		c.start("n2")
		time.Sleep(time.Minute)
		if released := len(c.released(session.Lost)); released != 20 {
			t.Errorf("two of three former members released %d of 20 sessions", released)
		}
	})
}
