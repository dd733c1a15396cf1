package sessions

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/sessions/session"
)

// setZones gives n1, n2 and so on one letter each as their zone. A dash is no tag.
func (c *cluster) setZones(letters string) {
	c.see(func() {
		c.zones = map[string]string{}
		for i, letter := range letters {
			if letter != '-' {
				c.zones[fmt.Sprint("n", i+1)] = string(letter)
			}
		}
	})
}

// keepsHashedReplicas checks for half a minute that the replicas that 0.9.0 would choose have all sessions of n1.
func (c *cluster) keepsHashedReplicas(t *testing.T) {
	t.Helper()
	owner := c.nodes["n1"]
	hashed := new(session.Placement).With(owner.Peers().Up, nil)
	for range 30 {
		time.Sleep(time.Second)
		for _, s := range owner.All() {
			for _, name := range hashed.Of(session.PageOf(s.ID), "n1") {
				replica := c.nodes[name]
				replica.mu.Lock()
				found := replica.copies.Find(s.ID)
				replica.mu.Unlock()
				if found == nil {
					t.Fatalf("%s has no current copy of %s", name, s.ID)
				}
			}
		}
	}
}

// loseHosts powers off the first hosts at once, and expects one release for each session.
func (c *cluster) loseHosts(t *testing.T, hosts int) {
	t.Helper()
	for i := range hosts {
		c.kill(fmt.Sprint("n", i+1), true)
	}
	time.Sleep(5 * time.Second)
	released := c.released(session.Lost)
	for i := range many {
		if id := fmt.Sprint("u", i); released[id] != 1 {
			t.Fatalf("%s was released %d times", id, released[id])
		}
	}
}

func TestLostZoneLosesNoRelease(t *testing.T) {
	for _, tc := range []struct {
		name, before, after string
		lost                int
	}{
		{"three zones", "aaabbc", "aaabbc", 3},
		{"the larger of two zones", "aaaaab", "aaaaab", 5},
		{"missing tags", "aa--bb", "aa--bb", 4},
		{"tags are added", "------", "aaabbb", 3},
		{"the owner's tag changes", "baaaabbb", "aaaaabbb", 5},
		{"a replica's tag changes", "aabbbb", "aaabbb", 3},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(len(tc.before))
				defer c.end()
				c.setZones(tc.before)
				openMany(t, c.nodes["n1"], many, time.Hour)
				time.Sleep(2 * time.Second)
				c.setZones(tc.after)
				c.keepsHashedReplicas(t)
				if unsafe := c.nodes["n1"].Stats().Unsafe; unsafe > 0 {
					t.Errorf("%d shards lack a replica", unsafe)
				}
				c.loseHosts(t, tc.lost)
			})
		})
	}
}

// During a rolling upgrade, only some nodes know of zones. A change of the members makes each review its copies.
func TestNodesThatIgnoreZonesCostNoCopy(t *testing.T) {
	for _, order := range [][]string{{"n1", "n2", "n3", "n4", "n5"}, {"n5", "n4", "n3", "n2", "n1"}} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(5)
			defer c.end()
			c.see(func() { c.noZones = map[string]bool{"n1": true, "n2": true, "n3": true, "n4": true, "n5": true} })
			c.setZones("aaabb")
			openMany(t, c.nodes["n1"], many, time.Hour)
			for _, name := range order {
				c.see(func() { delete(c.noZones, name) })
				c.start("visitor")
				time.Sleep(2 * time.Second)
				c.kill("visitor", true)
				c.keepsHashedReplicas(t)
			}
			c.loseHosts(t, 3)
		})
	}
}

func TestShardIsUnsafeUntilAnotherZoneHasIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(6)
		defer c.end()
		c.setZones("aaaaab")
		c.see(func() { c.mute = "n6" })
		openMany(t, c.nodes["n1"], 20, time.Hour)
		all := c.nodes["n1"].Stats().Unsafe
		time.Sleep(2 * time.Second)
		if unsafe := c.nodes["n1"].Stats().Unsafe; unsafe == 0 || unsafe != all {
			t.Errorf("%d of %d shards are unsafe, although only one zone has them", unsafe, all)
		}
	})
}
