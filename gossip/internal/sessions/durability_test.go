package sessions

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/sessions/session"
)

func tryOpen(n *node, id string) (epoch uint64, err error) {
	own, err := n.Open(session.Session{ID: id, TTL: time.Hour})
	if err != nil {
		return 0, err
	}
	return own.Epoch, n.AwaitDurable(n.ctx, id)
}

func openDurably(t *testing.T, n *node, id string) (epoch uint64) {
	t.Helper()
	epoch, err := tryOpen(n, id)
	if err != nil {
		t.Error(err)
	}
	return epoch
}

func closeDurably(t *testing.T, n *node, id string) {
	t.Helper()
	n.Close(id)
	if err := n.AwaitDurable(n.ctx, id); err != nil {
		t.Error(err)
	}
}

// epochs returns the highest epoch with which each session is open or pending on a running node.
func (c *cluster) epochs() map[string]uint64 {
	epochs := map[string]uint64{}
	for _, n := range c.nodes {
		for _, own := range n.All() {
			epochs[own.ID] = max(epochs[own.ID], own.Epoch)
		}
		releases, _ := n.Pending(testConfig.Pending)
		for _, r := range releases {
			epochs[r.Session.ID] = max(epochs[r.Session.ID], r.Session.Epoch)
		}
	}
	return epochs
}

func breakDisk(t *testing.T, c *cluster, name string) {
	t.Helper()
	if err := os.MkdirAll(c.file(name)+"/in-the-way", 0o700); err != nil {
		t.Fatal(err)
	}
}

// Each crash comes in the instant of the last acknowledgment, and discards the messages that are still to be sent.
func TestAcknowledgedSessionChangesSurvive(t *testing.T) {
	restart := func(c *cluster) { c.kill("n1", false); c.start("n1") }
	loseHost := func(c *cluster) { c.kill("n1", true) }
	powerLoss := func(c *cluster) { c.end(); c.start("n1") }
	for _, tc := range []struct {
		name   string
		nodes  int
		stores bool
		crash  func(*cluster)
	}{
		{"a restart", 3, true, restart},
		{"a restart without a store", 3, false, restart},
		{"a restart of a lone node", 1, true, restart},
		{"the loss of the host", 3, true, loseHost},
		{"the loss of a host without a store", 3, false, loseHost},
		{"a crash of all agents", 3, true, powerLoss},
	} {
		for _, last := range []string{"open", "reopen", "close"} {
			t.Run(last+" before "+tc.name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					dir := ""
					if tc.stores {
						dir = t.TempDir()
					}
					c := newClusterWith(tc.nodes, testConfig, dir)
					defer c.end()
					n1 := c.nodes["n1"]
					if last != "open" {
						openDurably(t, n1, "a")
						time.Sleep(3 * time.Second)
					}
					var want uint64
					if last == "close" {
						closeDurably(t, n1, "a")
					} else {
						want = openDurably(t, n1, "a")
					}
					tc.crash(c)
					time.Sleep(20 * time.Second)
					if got := c.epochs()["a"]; got != want {
						t.Errorf("the session has the epoch %d, want %d", got, want)
					}
				})
			})
		}
	}
}

// A third of the messages are lost, so the two replicas differ when the host dies.
func TestLostHostLosesNoAcknowledgedOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(5)
		defer c.end()
		c.see(func() { c.loss = 3 })
		n1 := c.nodes["n1"]
		var acknowledged sync.Map
		var clients sync.WaitGroup
		enough := make(chan struct{}, 1000)
		for client := range 32 {
			clients.Go(func() {
				for i := 0; n1.ctx.Err() == nil; i++ {
					time.Sleep(rand.N(10 * time.Millisecond))
					id := fmt.Sprint(client, "-", i)
					if epoch, err := tryOpen(n1, id); err == nil {
						acknowledged.Store(id, epoch)
						enough <- struct{}{}
					}
				}
			})
		}
		for range 1000 {
			<-enough
		}
		c.kill("n1", true)
		c.see(func() { c.loss = 0 })
		clients.Wait()
		time.Sleep(time.Minute)
		released := c.epochs()
		for id, epoch := range acknowledged.Range {
			if released[id.(string)] != epoch {
				t.Errorf("%s was acknowledged with epoch %d, and released with %d", id, epoch, released[id.(string)])
			}
		}
	})
}

func TestOpenWaitsForWhatCanStoreIt(t *testing.T) {
	const roundTrip = 2 * time.Millisecond
	for _, tc := range []struct {
		name         string
		nodes        int
		disk         string // none, good or broken
		mute, cutOff bool
		wait         time.Duration
		failure      string
	}{
		{name: "both work", nodes: 3, disk: "good", wait: roundTrip},
		{name: "silent replicas", nodes: 3, disk: "good", mute: true, wait: bothTime},
		{name: "broken disk", nodes: 3, disk: "broken", wait: roundTrip},
		{name: "no store", nodes: 3, disk: "none", wait: roundTrip},
		{name: "lone node", nodes: 1, disk: "good"},
		{name: "lone node without a store", nodes: 1, disk: "none"},
		{name: "cut off", nodes: 1, disk: "good", cutOff: true},
		{name: "cut off without a store", nodes: 1, disk: "none", cutOff: true, failure: "no other member is reachable"},
		{name: "lone node with a broken disk", nodes: 1, disk: "broken", failure: "no other member is reachable"},
		{name: "broken disk, silent replicas", nodes: 3, disk: "broken", mute: true, wait: eitherTime, failure: "no replica"},
		{name: "no store, silent replicas", nodes: 3, disk: "none", mute: true, wait: eitherTime, failure: "does not save"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := ""
				if tc.disk != "none" {
					dir = t.TempDir()
				}
				c := newClusterWith(tc.nodes, testConfig, dir)
				defer c.end()
				if tc.disk == "broken" {
					breakDisk(t, c, "n1")
				}
				c.see(func() {
					c.cutOff = tc.cutOff
					if tc.mute {
						c.mute = "n1"
					}
				})
				time.Sleep(time.Second)
				began := time.Now()
				_, err := tryOpen(c.nodes["n1"], "a")
				if waited := time.Since(began); waited != tc.wait {
					t.Errorf("waited %v, want %v", waited, tc.wait)
				}
				failed := errors.Is(err, ErrNotDurable) && strings.Contains(err.Error(), tc.failure)
				if (tc.failure == "" && err != nil) || (tc.failure != "" && !failed) {
					t.Errorf("got %v, want the failure %q", err, tc.failure)
				}
			})
		})
	}
}

// The store's goroutine is not running, as if it were blocked in a write.
func TestHungDiskDelaysAnOpenButNotItsReplication(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(3)
		defer c.end()
		n1, began := c.nodes["n1"], time.Now()
		n1.store.Store(&store{next: &commit{done: make(chan struct{})}, wake: make(chan struct{}, 1)})
		time.AfterFunc(2*shareTime, func() {
			if unsafe := n1.Stats().Unsafe; unsafe > 0 {
				t.Errorf("%d shards wait for the disk before they are replicated", unsafe)
			}
		})
		if openDurably(t, n1, "a"); time.Since(began) != bothTime {
			t.Errorf("waited %v, want %v", time.Since(began), bothTime)
		}
	})
}

// A busy owner sends many messages during a short outage. They must not count as that many failed attempts.
func TestOpensDuringABriefCutAreReplicated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(3)
		defer c.end()
		c.see(func() { c.mute = "n1" })
		var clients sync.WaitGroup
		for i := range 20 {
			clients.Go(func() { openDurably(t, c.nodes["n1"], fmt.Sprint(i)) })
			time.Sleep(60 * time.Millisecond)
		}
		time.Sleep(time.Second)
		c.see(func() { c.mute = "" })
		clients.Wait()
	})
}

func TestOpensDoNotHastenAFailingStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWith(2, testConfig, t.TempDir())
		defer c.end()
		breakDisk(t, c, "n1")
		for range 50 {
			openDurably(t, c.nodes["n1"], "a")
			time.Sleep(20 * time.Millisecond)
		}
		if failures := c.nodes["n1"].Stats().StoreErrors; failures != 1 {
			t.Errorf("%d commits failed in a second, want 1", failures)
		}
	})
}

func TestOpensShareACommitAndItsMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(2)
		defer c.end()
		n1 := c.nodes["n1"]
		s := &store{manager: n1.Manager, next: &commit{done: make(chan struct{})}, wake: make(chan struct{}, 1)}
		s.file.Path = t.TempDir() + "/sessions.db"
		defer s.file.Close()
		n1.copies.MarkSaved()
		n1.store.Store(s)
		began := time.Now()
		var clients sync.WaitGroup
		for i := range 10 { // while the disk is busy
			clients.Go(func() { openDurably(t, n1, fmt.Sprint(i)) })
			time.Sleep(shareTime / 50)
		}
		if err := s.try(false); err != nil {
			t.Error(err)
		}
		clients.Wait()
		c.mu.Lock()
		defer c.mu.Unlock()
		// A replica's first contact also has a check.
		if c.sent > 3 || time.Since(began) > shareTime {
			t.Errorf("10 opens took %d messages and %v, want one commit and one round trip", c.sent, time.Since(began))
		}
	})
}
