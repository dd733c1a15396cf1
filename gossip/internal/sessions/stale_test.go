package sessions

import (
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// wantReleased drains the cluster and expects exactly the sessions u<from> to u<to-1>.
func wantReleased(t *testing.T, c *cluster, from, to int) {
	t.Helper()
	released, missing := c.drain(map[string]int{}), 0
	for i := from; i < to; i++ {
		if released[fmt.Sprint("u", i)] == 0 {
			missing++
		}
	}
	if missing > 0 || len(released) != to-from {
		t.Errorf("%d sessions were released, want %d; %d are missing", len(released), to-from, missing)
	}
}

func closeMany(n *node, many int) {
	for i := range many {
		n.Close(fmt.Sprint("u", i))
	}
}

// The disk stops taking commits, and the node crashes later.
func TestNewerReplicasWinOverAStaleStore(t *testing.T) {
	for _, tt := range []struct {
		name   string
		ttl    time.Duration
		reopen bool // before the replicas have answered
		from   int
	}{
		{"closed sessions stay closed", time.Minute, false, many / 2},
		{"expired ones are still released", 5 * time.Second, false, many / 2},
		{"reopened ones stay open", time.Minute, true, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			synctest.Test(t, func(t *testing.T) {
				c := newClusterWith(3, testConfig, dir)
				defer c.end()
				openMany(t, c.nodes["n3"], many, tt.ttl)
				time.Sleep(2 * time.Second)
				synctest.Wait()
				stale, err := os.ReadFile(c.file("n3"))
				if err != nil {
					t.Fatal(err)
				}
				closeMany(c.nodes["n3"], many/2)
				time.Sleep(10 * time.Second)
				c.kill("n3", false)
				if err := os.WriteFile(c.file("n3"), stale, 0o600); err != nil {
					t.Fatal(err)
				}
				if n3 := c.start("n3"); tt.reopen {
					openMany(t, n3, many/2, tt.ttl)
				}
				time.Sleep(2 * time.Minute)
				wantReleased(t, c, tt.from, many)
			})
		})
	}
}

// The replicas have the shards as they were before the sessions were opened, in this run or in the one before.
func TestOlderReplicasDoNotWinOverTheStore(t *testing.T) {
	for _, earlierRun := range []bool{false, true} {
		dir := t.TempDir()
		synctest.Test(t, func(t *testing.T) {
			c := newClusterWith(3, testConfig, dir)
			defer c.end()
			for range 5 { // versions that the next run does not reach
				openMany(t, c.nodes["n3"], many, time.Minute)
				closeMany(c.nodes["n3"], many)
			}
			time.Sleep(2 * time.Second)
			c.see(func() { c.loss = 1 })
			if earlierRun {
				c.kill("n3", false)
				c.start("n3")
			}
			openMany(t, c.nodes["n3"], many, time.Minute)
			time.Sleep(time.Second)
			c.kill("n3", false)
			c.see(func() { c.loss = 0 })
			c.start("n3")
			time.Sleep(2 * time.Minute)
			wantReleased(t, c, 0, many)
		})
	}
}

func TestSessionThatMovedAndClosedIsNotReleased(t *testing.T) {
	for _, nodes := range []int{3, 5, 9} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cfg := testConfig
				cfg.Grace = 10 * time.Second
				c := newClusterWith(nodes, cfg, "")
				defer c.end()
				openMany(t, c.nodes["n3"], many, time.Hour)
				time.Sleep(3 * time.Second)
				c.kill("n3", true)
				time.Sleep(2 * time.Second)
				openMany(t, c.nodes["n1"], many/2, time.Hour)
				time.Sleep(3 * time.Second)
				closeMany(c.nodes["n1"], many/2)
				time.Sleep(time.Minute)
				wantReleased(t, c, many/2, many)
			})
		})
	}
}

// A host that returns has not heard of the move and keeps its sessions, so they need a release when it dies after all.
func TestMoveIsForgottenWhenTheOwnerReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := testConfig
		cfg.Grace = 10 * time.Second
		c := newClusterWith(3, cfg, "")
		defer c.end()
		openMany(t, c.nodes["n3"], many, time.Hour)
		time.Sleep(3 * time.Second)
		c.isolate("n3", time.Second, func() {
			openMany(t, c.nodes["n1"], many, time.Hour)
			time.Sleep(2 * time.Second)
			closeMany(c.nodes["n1"], many)
			time.Sleep(2 * time.Second)
		})
		time.Sleep(time.Second)
		c.kill("n3", true)
		time.Sleep(time.Minute)
		wantReleased(t, c, 0, many)
	})
}

func TestHalfAClusterTakesOverAfterTenAndAHalfMinutes(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		cfg := testConfig
		cfg.Grace = 10 * time.Second
		c := newClusterWith(4, cfg, dir)
		defer c.end()
		openMany(t, c.nodes["n3"], many, time.Hour)
		time.Sleep(5 * time.Second)
		c.see(func() { c.cutOff = true }) // all stop at once: none sees the cluster shrink
		c.end()
		c.see(func() { c.cutOff = false; clear(c.down) })
		c.start("n1")
		c.start("n2")
		time.Sleep(10*time.Minute + 29*time.Second)
		wantReleased(t, c, 0, 0)
		time.Sleep(4 * time.Second)
		wantReleased(t, c, 0, many)
	})
}
