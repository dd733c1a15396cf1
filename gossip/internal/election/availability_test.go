package election

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/election/lead"
	"heartbeat/simulator/testtier"
)

const shortLease = 3 * time.Second

// threeVoters returns a cluster of four nodes, and a node for each role.
func threeVoters(t *testing.T) (*cluster, map[string]*node) {
	c := newCluster(t)
	c.disks = map[string]*memoryDisk{}
	for _, name := range []string{"n1", "n2", "n3", "n4"} {
		c.start(name)
	}
	t.Cleanup(c.end)
	roles := map[string]*node{"non-voter": c.nodes["n4"]}
	wish := lead.Reconfiguration{Names: []string{"n1", "n2", "n3"}, New: true, Lease: shortLease}
	if err := c.nodes["n4"].Arrange(t.Context(), wish); err != nil {
		t.Fatal(err)
	}
	time.Sleep(2 * shortLease)
	for name, s := range c.nodes["n4"].List(t.Context()).Told {
		if s.Leads {
			roles["leader"] = c.nodes[name]
		} else {
			roles["follower"] = c.nodes[name]
		}
	}
	return c, roles
}

// keepsLead fails if the lease gets so short that `lead run` would stop its command.
func keepsLead(t *testing.T, n *node) {
	t.Helper()
	for began := time.Now(); time.Since(began) < 4*shortLease; time.Sleep(20 * time.Millisecond) {
		if left := n.Stats().Left["db"]; left < shortLease/3 {
			t.Fatalf("after %v, %s has %v of its lease left", time.Since(began), n.name, left)
		}
	}
}

func TestFollowersForwardClaims(t *testing.T) {
	for i, role := range []string{"follower", "non-voter"} {
		for _, direction := range []string{"to", "from", "to and from"} {
			t.Run(fmt.Sprintf("%s cut %s the Raft leader", role, direction), func(t *testing.T) {
				if i > 0 {
					testtier.System(t)
				}
				synctest.Test(t, func(t *testing.T) {
					c, roles := threeVoters(t)
					n, leader := roles[role], roles["leader"].name
					c.mu.Lock()
					c.cutLinks = map[[2]string]bool{{n.name, leader}: direction != "from", {leader, n.name}: direction != "to"}
					c.mu.Unlock()
					got := next(t, want(t, n, "db", Options{}), Got, shortLease)
					keepsLead(t, n)
					ctx, cancel := context.WithTimeout(t.Context(), time.Second)
					defer cancel()
					if err := n.Release(ctx, "db", got.Held.Number, ""); err != nil {
						t.Error(err)
					}
				})
			})
		}
	}
}

// slowDisk delays each save, and fails it if err is set.
type slowDisk struct {
	Disk
	t     *testing.T
	delay time.Duration
	err   error
}

func (d slowDisk) Save(state []byte) error {
	select {
	case <-time.After(d.delay):
	case <-d.t.Context().Done():
	}
	if d.err != nil {
		return d.err
	}
	return d.Disk.Save(state)
}

func slowDown(t *testing.T, n *node, delay time.Duration, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.bench.disk = slowDisk{n.bench.disk, t, delay, err}
}

func TestOneSlowDiskCostsNoLease(t *testing.T) {
	for i, tc := range [][2]string{{"leader", "leader"}, {"leader", "non-voter"}, {"follower", "follower"}} {
		for _, delay := range []time.Duration{300 * time.Millisecond, 900 * time.Millisecond, time.Hour} {
			t.Run(fmt.Sprintf("%s saves in %v, %s holds", tc[0], delay, tc[1]), func(t *testing.T) {
				if i > 0 {
					testtier.System(t)
				}
				synctest.Test(t, func(t *testing.T) {
					_, roles := threeVoters(t)
					next(t, want(t, roles[tc[1]], "db", Options{}), Got, shortLease)
					slowDown(t, roles[tc[0]], delay, nil)
					keepsLead(t, roles[tc[1]])
				})
			})
		}
	}
}

// An election cannot help when every disk is slow, or when the slow voter is needed for a majority.
func TestNoPointlessLeadershipTransfer(t *testing.T) {
	for _, allSlow := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			const delay = 450 * time.Millisecond
			c, roles := threeVoters(t)
			leader := roles["leader"]
			next(t, want(t, roles["non-voter"], "db", Options{}), Got, shortLease)
			if !allSlow {
				c.kill(roles["follower"].name)
			}
			for _, n := range c.nodes {
				if allSlow && n != leader {
					slowDown(t, n, delay, nil)
				}
			}
			time.Sleep(shortLease)
			slowDown(t, leader, delay, nil)
			for range 100 {
				time.Sleep(lead.TickEvery)
				leader.mu.Lock()
				leads := leader.bench.voter.Standing().Leads
				leader.mu.Unlock()
				if !leads {
					t.Fatalf("all disks slow: %t; the Raft leader stepped down", allSlow)
				}
			}
		})
	}
}

// Overloaded voters would pass the leadership around if each slow save moved it.
func TestSlowSaveNeedsAClearlyFasterSuccessor(t *testing.T) {
	for _, tc := range []struct {
		followers, leader time.Duration // the time of a save
		lasts, moves      bool
	}{
		{200 * time.Millisecond, 450 * time.Millisecond, false, false},
		{200 * time.Millisecond, 450 * time.Millisecond, true, true},
		{50 * time.Millisecond, 560 * time.Millisecond, false, true},
		{400 * time.Millisecond, time.Hour, true, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, roles := threeVoters(t)
			leader := roles["leader"]
			next(t, want(t, roles["non-voter"], "db", Options{}), Got, shortLease)
			for _, n := range c.nodes {
				if n != leader {
					slowDown(t, n, tc.followers, nil)
				}
			}
			time.Sleep(shortLease)
			leader.mu.Lock()
			leader.bench.disk = &stallingDisk{slowDisk: slowDisk{leader.bench.disk, t, tc.leader, nil}, lasts: tc.lasts}
			leader.mu.Unlock()
			steppedDown, moved := false, false
			for began := time.Now(); time.Since(began) < 2*shortLease; time.Sleep(20 * time.Millisecond) {
				moved = len(leader.Stats().Leads) == 0
				steppedDown = steppedDown || moved
			}
			if steppedDown != tc.moves || moved != tc.moves {
				t.Errorf("%+v: the Raft leader stepped down: %t; for good: %t", tc, steppedDown, moved)
			}
		})
	}
}

// stallingDisk is slow for one save, unless that lasts.
type stallingDisk struct {
	slowDisk
	lasts bool
}

func (d *stallingDisk) Save(state []byte) error {
	err := d.slowDisk.Save(state)
	if !d.lasts {
		d.delay = 0
	}
	return err
}

// A single voter decides in memory at once, so only the saver keeps an unsaved grant from the candidate.
func TestUnsavedGrantIsNeverRevealed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1", "n2")
		t.Cleanup(c.end)
		found(t, c.nodes["n1"], "n1")
		time.Sleep(3 * lead.DefaultLease)
		slowDown(t, c.nodes["n1"], 3*time.Second, errors.New("disk failed"))
		n := c.nodes["n2"]
		want(t, n, "db", Options{})
		for range 8 {
			time.Sleep(500 * time.Millisecond)
			if list := n.List(t.Context()); n.Stats().Taken > 0 || len(list.Answers) > 0 {
				t.Fatalf("acquired %d times, listed as %+v", n.Stats().Taken, list.Answers)
			}
		}
	})
}

// candidate campaigns as `lead run` does: it hands over when it is asked to.
func candidate(t *testing.T, n *node, opts Options) {
	w := want(t, n, "db", opts)
	go func() {
		for ev, err := w.Next(t.Context()); err == nil; ev, err = w.Next(t.Context()) {
			if ev.State == Asked {
				_ = n.Release(t.Context(), "db", ev.Held.Number, ev.To)
			}
		}
	}()
}

// congest fills the uplinks' queues gradually, so that no gap between heartbeats starts an election.
func congest(delay time.Duration, nodes ...*node) {
	for i := range int64(40) {
		for _, n := range nodes {
			n.uplink.Store(int64(delay) * (i + 1) / 40)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func TestOneCongestedUplink(t *testing.T) {
	for i, tc := range []struct {
		congested, holder string
		delay             time.Duration
	}{
		{"leader", "non-voter", 400 * time.Millisecond},
		{"leader", "leader", time.Second},
		{"non-voter", "non-voter", time.Second},
		{"non-voter", "non-voter", 2 * time.Second},
	} {
		t.Run(fmt.Sprint(tc), func(t *testing.T) {
			if i > 0 {
				testtier.System(t)
			}
			synctest.Test(t, func(t *testing.T) {
				_, roles := threeVoters(t)
				candidate(t, roles[tc.holder], Options{Terms: lead.Terms{Priority: 9, Preempt: time.Second}})
				time.Sleep(shortLease)
				candidate(t, roles["follower"], Options{})
				congest(tc.delay, roles[tc.congested])
				time.Sleep(5 * shortLease)
				serving := roles[tc.holder]
				if tc.holder == tc.congested {
					serving = roles["follower"]
				}
				for range 100 {
					if left := serving.Stats().Left["db"]; left < 2200*time.Millisecond {
						t.Fatalf("%s has %v of its lease left, which is too little for a virtual IP", serving.name, left)
					}
					time.Sleep(100 * time.Millisecond)
				}
			})
		})
	}
}

func TestNothingMovesIfAllLinksAreSlow(t *testing.T) {
	testtier.System(t)
	synctest.Test(t, func(t *testing.T) {
		c, roles := threeVoters(t)
		candidate(t, roles["non-voter"], Options{})
		time.Sleep(shortLease)
		candidate(t, roles["follower"], Options{})
		congest(200*time.Millisecond, slices.Collect(maps.Values(c.nodes))...)
		keepsLead(t, roles["non-voter"])
		if len(roles["leader"].Stats().Leads) == 0 {
			t.Error("the Raft leader has changed")
		}
	})
}

// Each combination of cut links in which the holder and two voters still reach each other.
func TestEveryPartitionWithAConnectedMajority(t *testing.T) {
	testtier.System(t)
	for _, outsider := range []string{"leader", "follower"} {
		for cuts := range 8 {
			synctest.Test(t, func(t *testing.T) {
				c, roles := threeVoters(t)
				candidate(t, roles["non-voter"], Options{})
				out := roles[outsider].name
				c.mu.Lock()
				c.cutLinks = map[[2]string]bool{}
				for i, name := range slices.DeleteFunc(slices.Sorted(maps.Keys(c.nodes)), func(name string) bool { return name == out }) {
					c.cutLinks[[2]string{out, name}], c.cutLinks[[2]string{name, out}] = cuts>>i&1 == 1, cuts>>i&1 == 1
				}
				c.mu.Unlock()
				time.Sleep(2 * shortLease)
				keepsLead(t, roles["non-voter"])
			})
		}
	}
}

func TestListTellsASlowDiskFromASilentVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, roles := threeVoters(t)
		n, slow := roles["non-voter"], roles["follower"].name
		next(t, want(t, n, "db", Options{}), Got, shortLease)
		slowDown(t, c.nodes[slow], 5*time.Second, nil)
		time.Sleep(shortLease)
		list := n.List(t.Context())
		if told := list.Told[slow]; told.Trouble != waitsForDisk || !list.Decided || len(list.Answers) != 1 {
			t.Errorf("with a slow disk on %s, the list is %+v", slow, list)
		}
		c.mu.Lock()
		c.cutLinks = map[[2]string]bool{{n.name, slow}: true}
		c.mu.Unlock()
		if told, responds := n.List(t.Context()).Told[slow]; responds {
			t.Errorf("an unreachable voter is listed as %+v", told)
		}
	})
}

func TestListWaitsForAShortSave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, roles := threeVoters(t)
		n, slow := roles["non-voter"], roles["follower"]
		next(t, want(t, n, "db", Options{}), Got, shortLease)
		slowDown(t, slow, 400*time.Millisecond, nil)
		for range 30 {
			time.Sleep(100 * time.Millisecond)
			if told := n.List(t.Context()).Told[slow.name]; told.ID == 0 || told.Trouble != "" {
				t.Fatalf("the voter is listed as %+v", told)
			}
		}
	})
}

// hangingDisk fails its saves and blocks in Open until it is repaired.
type hangingDisk struct {
	Disk
	opening  func()
	repaired context.Context
}

func (d hangingDisk) Open() ([]byte, error) {
	d.opening()
	<-d.repaired.Done()
	return d.Disk.Open()
}

func (d hangingDisk) Save(state []byte) error {
	if d.repaired.Err() == nil {
		return errors.New("disk failed")
	}
	return d.Disk.Save(state)
}

func TestReopeningAFailedDiskCostsNoLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, roles := threeVoters(t)
		n := roles["follower"]
		next(t, want(t, n, "db", Options{}), Got, shortLease)
		opened, opening := context.WithCancel(t.Context())
		repaired, repair := context.WithCancel(t.Context())
		defer repair()
		n.mu.Lock()
		n.bench.disk = hangingDisk{n.bench.disk, opening, repaired}
		n.mu.Unlock()
		<-opened.Done()
		synctest.Wait()
		if !n.mu.TryLock() { // waiting for it would stop virtual time
			t.Fatal("the manager is locked while the disk opens")
		}
		n.mu.Unlock()
		keepsLead(t, n)
		if told := n.List(t.Context()).Told[n.name]; told.Trouble != "disk failed" {
			t.Errorf("the voter is listed as %+v", told)
		}
		repair()
		keepsLead(t, n)
		if ready, reason := n.VoterReady(); !ready {
			t.Errorf("after the repair: %s", reason)
		}
	})
}
