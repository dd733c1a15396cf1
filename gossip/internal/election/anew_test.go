package election

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/election/lead"
	"heartbeat/simulator/testtier"
)

// Whoever is cut off from all voters knows of them by their boards, and founds no second group beside theirs.
func TestNoSecondGroupBehindACut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1", "n2", "n3", "n4", "n5")
		defer c.end()
		found(t, c.nodes["n1"], "n1", "n2", "n3")
		time.Sleep(time.Second)
		for _, name := range []string{"n1", "n2", "n3"} {
			c.cut(name, true)
		}
		err := c.nodes["n4"].Arrange(t.Context(), lead.Reconfiguration{Names: []string{"n4"}, New: true})
		if err == nil || !strings.Contains(err.Error(), "--gone n1 --gone n2 --gone n3") {
			t.Errorf("founding another group behind a cut: %v", err)
		}
	})
}

// A group that is founded anew waits for leases of the earlier one, however long they were.
func TestAnewWithAShorterLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1", "n2", "n3")
		defer c.end()
		if err := c.nodes["n1"].Arrange(t.Context(), lead.Reconfiguration{Names: []string{"n1"}, New: true, Lease: 2 * time.Minute}); err != nil {
			t.Fatal(err)
		}
		first := want(t, c.nodes["n2"], "db", Options{})
		held := next(t, first, Got, 3*time.Minute)
		c.kill("n1")
		c.cut("n2", true) // or it would renew its lead with the new voters
		if err := c.nodes["n3"].Arrange(t.Context(), lead.Reconfiguration{Names: []string{"n3"}, New: true, Gone: []string{"n1"}, Lease: 10 * time.Second}); err != nil {
			t.Fatal(err)
		}
		next(t, want(t, c.nodes["n3"], "db", Options{}), Got, 4*time.Minute)
		if left := held.Held.Until - c.Now(); left > 0 {
			t.Errorf("n3 has the lead while n2 still holds it for %v", left)
		}
	})
}

// wipe restarts the voters without their state, and removes their notices from gossip.
func (c *cluster) wipe(voters ...string) {
	for _, name := range voters {
		c.kill(name)
	}
	c.mu.Lock()
	for _, name := range voters {
		delete(c.disks, name)
		delete(c.notes, name)
	}
	c.mu.Unlock()
	for _, name := range voters {
		c.start(name)
	}
}

func TestStaleGossipDoesNotDisplaceNewVoters(t *testing.T) {
	for i, rejoins := range []time.Duration{time.Second, 2150 * time.Millisecond, 3 * time.Second, time.Minute} {
		t.Run(rejoins.String(), func(t *testing.T) {
			if i > 0 {
				testtier.System(t)
			}
			withVoters(t, func(t *testing.T, c *cluster) {
				old := c.notes["n1"]
				for _, name := range []string{"n4", "n5", "n6"} {
					c.cut(name, true)
				}
				c.wipe("n1", "n2", "n3")
				n5 := c.nodes["n5"]
				time.AfterFunc(rejoins, func() {
					c.cut("n5", false)
					_ = n5.PostNotice("relayed", old[votersKey])
				})
				found(t, c.nodes["n1"], "n1", "n2", "n3")
				group := c.nodes["n1"].List(t.Context()).Voters.Group
				time.Sleep(rejoins + time.Minute)
				c.start("n7") // it sees both groups at once
				next(t, want(t, c.nodes["n7"], "db", Options{}), Got, 15*time.Second)
				time.Sleep(10 * time.Millisecond)
				for _, name := range []string{"n1", "n2", "n3", "n5", "n7"} {
					list, problems := c.nodes[name].List(t.Context()), c.nodes[name].problems()
					if list.Voters.Group != group || !list.Decided || len(problems) > 0 {
						t.Errorf("rejoining after %v: %s lists %+v, and reports %v", rejoins, name, list, problems)
					}
				}
			})
		})
	}
}

// A host that was bootstrapped alone gives way to the cluster's voters, but does not take over while they are down.
func TestVotersOfALoneHostGiveWay(t *testing.T) {
	withVoters(t, func(t *testing.T, c *cluster) {
		alone := newCluster(t)
		alone.disks = c.disks
		found(t, alone.start("n7"), "n7")
		alone.end()
		voters := []string{"n1", "n2", "n3"}
		for _, name := range voters {
			c.kill(name)
		}
		c.start("n7")
		time.Sleep(time.Minute)
		if list := c.nodes["n4"].List(t.Context()); len(list.Voters.Members) != 3 {
			t.Errorf("n4 follows %v during an outage of its voters", list.Voters.Members)
		}
		for _, name := range voters {
			c.start(name)
		}
		time.Sleep(time.Minute)
		if list := c.nodes["n7"].List(t.Context()); len(list.Voters.Members) != 3 || c.nodes["n7"].Stats().Voter {
			t.Errorf("n7 follows %v, or is still a voter", list.Voters.Members)
		}
	})
}

func TestBootstrapWaitsOutForgottenLeases(t *testing.T) {
	testtier.System(t)
	const long = 5 * time.Minute
	for _, tc := range []struct {
		name     string
		wish     lead.Reconfiguration
		prepare  func(c *cluster, held lead.Held)
		min, max time.Duration
	}{
		{"an idle member remembers", lead.Reconfiguration{}, func(c *cluster, _ lead.Held) { c.cut("n5", false) }, long, 6 * time.Minute},
		{"the leader's agent was restarted", lead.Reconfiguration{}, func(c *cluster, held lead.Held) {
			c.kill("n4")
			want(c.t, c.start("n4"), "db", Options{Resume: held, Wait: long})
		}, long - time.Minute, 6 * time.Minute},
		{"the operator remembers", lead.Reconfiguration{Previous: long, Gone: []string{"n9"}}, nil, long, 6 * time.Minute},
		{"voters are gone, and nobody remembers", lead.Reconfiguration{Gone: []string{"n9"}}, nil, lead.MaxLease, 11 * time.Minute},
		{"it looks like a first bootstrap", lead.Reconfiguration{}, nil, 0, 15 * time.Second},
	} {
		t.Run(tc.name, func(t *testing.T) {
			withVoters(t, func(t *testing.T, c *cluster) {
				held := next(t, c.campaign("n4", lead.Terms{Lease: long}), Got, 2*long).Held
				time.Sleep(time.Second)
				for _, name := range []string{"n4", "n5", "n6"} {
					c.cut(name, true)
				}
				c.wipe("n1", "n2", "n3")
				if tc.prepare != nil {
					tc.prepare(c, held)
				}
				began := time.Now()
				tc.wish.Names, tc.wish.New = []string{"n1"}, true
				if err := c.nodes["n1"].Arrange(t.Context(), tc.wish); err != nil {
					t.Fatal(err)
				}
				c.cut("n5", true)
				next(t, c.campaign("n2", lead.Terms{}), Got, tc.max)
				if waited := time.Since(began); waited < tc.min {
					t.Errorf("n2 leads after %v, want at least %v", waited, tc.min)
				}
				c.kill("n1")
				next(t, want(t, c.start("n1"), "other", Options{}), Got, 15*time.Second) // the wait is not repeated
			})
		})
	}
}

// Three who found the voters at the same moment, as a script on every host does, end with one group, or with voters that can be founded again.
func TestFoundedThreeTimesAtOnce(t *testing.T) {
	for round := range 10 {
		t.Run(fmt.Sprint(round), func(t *testing.T) {
			if round > 0 {
				testtier.System(t)
			}
			synctest.Test(t, func(t *testing.T) {
				names := []string{"n1", "n2", "n3"}
				c := newCluster(t, names...)
				defer c.end()
				var all sync.WaitGroup
				for i, name := range names {
					all.Go(func() {
						time.Sleep(time.Duration(i) * 2 * time.Millisecond)
						_ = c.nodes[name].Arrange(t.Context(), lead.Reconfiguration{Names: names, New: true}) // one of them may win
					})
				}
				all.Wait()
				time.Sleep(3 * time.Second)
				change, bootstrap := c.nodes["n1"].Arrange(t.Context(), lead.Reconfiguration{Names: names}), error(nil)
				if change != nil {
					bootstrap = c.nodes["n1"].Arrange(t.Context(), lead.Reconfiguration{Names: names, New: true})
				}
				if bootstrap != nil {
					t.Errorf("no command repairs the voters: %v; %v", change, bootstrap)
				}
				next(t, want(t, c.nodes["n1"], "db", Options{}), Got, 15*time.Second)
			})
		})
	}
}

// Leads whose holders have died make room for others.
func TestTableFullOfDeadLeads(t *testing.T) {
	testtier.System(t)
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1", "n2")
		defer c.end()
		found(t, c.nodes["n1"], "n1")
		for i := range lead.MaxLeads {
			w := want(t, c.nodes["n2"], fmt.Sprintf("night-%d", i), Options{})
			if i == lead.MaxLeads-1 {
				next(t, w, Got, 15*time.Second)
			}
		}
		time.Sleep(time.Second)
		c.kill("n2")
		time.Sleep(11 * time.Second)
		next(t, want(t, c.nodes["n1"], "another", Options{}), Got, 15*time.Second)
	})
}

func TestWantOfAnEndedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1")
		n1 := c.nodes["n1"]
		w := want(t, n1, "db", Options{})
		c.kill("n1")
		if _, err := w.Next(t.Context()); !errors.Is(err, ErrEnded) {
			t.Errorf("a want of before: %v", err)
		}
		if _, err := n1.Want(t.Context(), "vip", Options{}); !errors.Is(err, ErrEnded) {
			t.Errorf("a want of afterwards: %v", err)
		}
	})
}

// Whoever has given up already begins nothing: no voter is named, and none is asked.
func TestNothingBeginsForWhoHasGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1", "n2")
		defer c.end()
		n2 := c.nodes["n2"]
		enough := errors.New("enough")
		gone, giveUp := context.WithCancelCause(t.Context())
		giveUp(enough)
		if err := n2.Arrange(gone, lead.Reconfiguration{Names: []string{"n2"}, New: true}); !errors.Is(err, enough) {
			t.Errorf("named voters: %v", err)
		}
		time.Sleep(time.Minute)
		if list := n2.List(t.Context()); list.Voters != nil {
			t.Errorf("there are voters: %+v", list.Voters)
		}
		found(t, c.nodes["n1"], "n1")
		if _, err := n2.Want(gone, "db", Options{}); !errors.Is(err, enough) {
			t.Errorf("wanted a lead: %v", err)
		}
		if _, err := n2.Move(gone, "db", "n1"); !errors.Is(err, enough) {
			t.Errorf("moved a lead: %v", err)
		}
		time.Sleep(time.Minute)
		if list := n2.List(t.Context()); len(list.Answers) > 0 || !list.Decided {
			t.Errorf("the voters know of %+v", list)
		}
	})
}
