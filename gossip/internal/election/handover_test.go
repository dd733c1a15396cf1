package election

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip/internal/election/lead"
	"heartbeat/simulator/testtier"
)

// withdrawCandidate stops a candidate as `lead run` does, which waits only briefly for the voters.
func withdrawCandidate(t *testing.T, w *Want, number uint64) {
	w.End()
	ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
	defer cancel()
	_ = w.keeper.Release(ctx, "db", number, "") // the manager keeps trying
}

func (c *cluster) followers() []string {
	raftLeader := c.raftLeader()
	return slices.DeleteFunc([]string{"n1", "n2", "n3"}, func(name string) bool { return name == raftLeader })
}

// The delays cover each step of a grant, from the first claim to the response. They fall between two steps, because
// the cluster reorders simultaneous messages. A release that overtakes its claim needs a node that still runs: see
// TestGrantToAWithdrawnCandidatePassesOn.
func TestStoppedCandidateBlocksNoLead(t *testing.T) {
	const number = 101
	for i, tt := range []struct{ raftLeaderStops, callerStopsFirst bool }{
		{false, false}, {false, true}, {true, false}, {true, true},
	} {
		t.Run(fmt.Sprintf("%+v", tt), func(t *testing.T) {
			if i > 0 {
				testtier.System(t)
			}
			for delay := time.Millisecond / 2; delay < 50*time.Millisecond; delay += 3 * time.Millisecond {
				withVoters(t, func(t *testing.T, c *cluster) {
					first := c.campaign("n6", lead.Terms{})
					c.release(first, next(t, first, Got, time.Second), lead.Released)
					raftLeader, n4 := c.raftLeader(), c.nodes["n4"]
					for _, voter := range []string{"n1", "n2", "n3"} {
						c.nodes[voter].uplink.Store(int64(10 * time.Millisecond))
					}

					w := want(t, n4, "db", Options{Resume: lead.Held{Number: number}})
					time.Sleep(delay)
					if tt.raftLeaderStops {
						c.kill(raftLeader)
					}
					if tt.callerStopsFirst || n4.Holds("db") {
						withdrawCandidate(t, w, number)
					}
					n4.HandOver(t.Context())
					c.kill("n4")

					got := next(t, c.campaign("n5", lead.Terms{}), Got, time.Minute)
					if !got.Released {
						t.Errorf("stopped after %v: n5 had to wait for the lease of %s", delay, got.Previous)
					}
				})
			}
		})
	}
}

func TestCandidateStopsAtOnceIfNothingCanBeGranted(t *testing.T) {
	for name, prepare := range map[string]func(*cluster){
		"another node leads": func(c *cluster) { next(c.t, c.campaign("n5", lead.Terms{}), Got, time.Second) },
		"no node has led":    func(*cluster) {},
		"both followers are down": func(c *cluster) {
			for _, name := range c.followers() {
				c.kill(name)
			}
		},
		"the Raft leader and a follower are down": func(c *cluster) {
			for _, name := range []string{c.raftLeader(), c.followers()[0]} {
				c.kill(name)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withVoters(t, func(t *testing.T, c *cluster) {
				prepare(c)
				w := want(t, c.nodes["n4"], "db", Options{Wait: time.Minute})
				time.Sleep(time.Second)
				began := time.Now()
				w.keeper.HandOver(t.Context())
				if took := time.Since(began); took > 100*time.Millisecond {
					t.Errorf("the stop took %v", took)
				}
			})
		})
	}
}

func TestStoppingRaftLeaderLeavesASuccessor(t *testing.T) {
	withVoters(t, func(t *testing.T, c *cluster) {
		for i := range 6 { // a rollout that always hits the Raft leader, and is faster than an election
			raftLeader := c.raftLeader()
			c.nodes[raftLeader].HandOver(t.Context())
			c.kill(raftLeader)
			w := c.campaign(fmt.Sprint("n", 4+i%2), lead.Terms{})
			c.release(w, next(t, w, Got, 800*time.Millisecond), lead.Released) // an election takes 0.9 s or more
			c.start(raftLeader)
			time.Sleep(500 * time.Millisecond)
		}
	})
}

func TestRaftLeaderWithoutASuccessorStops(t *testing.T) {
	for silence, within := range map[time.Duration]time.Duration{0: resignTime, 3 * time.Second: 0} {
		withVoters(t, func(t *testing.T, c *cluster) {
			raftLeader, followers := c.nodes[c.raftLeader()], c.followers()
			c.kill(followers[0])
			time.Sleep(silence)
			c.kill(followers[1])
			began := time.Now()
			raftLeader.HandOver(t.Context())
			if took := time.Since(began); took > within {
				t.Errorf("a follower was silent for %v, and the stop took %v", silence, took)
			}
		})
	}
}

func TestLastLeaderOfAStoppingClusterIsNotAskedToHandOver(t *testing.T) {
	withVoters(t, func(t *testing.T, c *cluster) {
		w := c.campaign("n4", lead.Terms{})
		next(t, w, Got, time.Second)
		next(t, c.campaign("n5", lead.Terms{}), Waiting, time.Second)
		for _, name := range c.followers() {
			c.kill(name)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if held := w.keeper.HandOver(ctx); held != nil {
			t.Errorf("waited for the release of %v", held)
		}
	})
}

// The followers still count as up. The former Raft leader still lists the successor, but can commit no release.
func TestLeaderIsNotAskedToHandOverWhileMostVotersHang(t *testing.T) {
	withVoters(t, func(t *testing.T, c *cluster) {
		w := c.campaign("n4", lead.Terms{})
		next(t, w, Got, time.Second)
		next(t, c.campaign("n5", lead.Terms{}), Waiting, time.Second)
		for _, name := range c.followers() {
			c.deafen(name)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		for w.keeper.List(ctx).Decided { // waits a second for the followers
			if ctx.Err() != nil {
				t.Fatal("the Raft leader has not stepped down")
			}
		}
		if held := w.keeper.HandOver(ctx); held != nil {
			t.Errorf("waited for the release of %v", held)
		}
	})
}

func TestLeaderIsNotAskedToHandOverToAnIneligibleCandidate(t *testing.T) {
	withVoters(t, func(t *testing.T, c *cluster) {
		terms := lead.Terms{Eligible: true}
		w := c.campaign("n4", terms)
		next(t, c.campaign("n5", terms), Waiting, time.Second)
		c.write("n6", 0, setEligible("n4"))
		next(t, w, Got, lead.DefaultLease)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if held := w.keeper.HandOver(ctx); held != nil {
			t.Errorf("waited for the release of %v", held)
		}
	})
}

func TestHandOverWaitsForVotersThatAreRestarting(t *testing.T) {
	for _, restarting := range [][]string{{"n1", "n2"}, {"n2", "n3"}, {"n1", "n3"}, {"n1", "n2", "n3"}} {
		withVoters(t, func(t *testing.T, c *cluster) {
			w := c.campaign("n4", lead.Terms{})
			got := next(t, w, Got, time.Second)
			successor := c.campaign("n5", lead.Terms{})
			next(t, successor, Waiting, time.Second)
			for _, name := range restarting {
				c.kill(name)
			}
			began, done := time.Now(), make(chan []string, 1)
			go func() { done <- w.keeper.HandOver(t.Context()) }()
			time.Sleep(1500 * time.Millisecond)
			for _, name := range restarting {
				c.start(name)
			}
			next(t, w, Asked, votersReturn)
			c.release(w, got, lead.Released)
			next(t, successor, Got, 7*time.Second-time.Since(began))
			if held := <-done; held != nil {
				t.Errorf("gave up on %v", held)
			}
		})
	}
}

// A node that restarts looks like one that has stopped, but it returns in time to take over or to vote.
func TestHandOverOutlastsARestart(t *testing.T) {
	for name, nodes := range map[string]struct{ downBefore, downDuring []string }{
		"of the successor": {downBefore: []string{"n5"}},
		"of most voters":   {downDuring: []string{"n1", "n2"}},
	} {
		t.Run(name, func(t *testing.T) {
			withVoters(t, func(t *testing.T, c *cluster) {
				w := c.campaign("n4", lead.Terms{})
				got := next(t, w, Got, time.Second)
				next(t, c.campaign("n5", lead.Terms{}), Waiting, time.Second)
				for _, name := range nodes.downBefore {
					c.kill(name)
				}
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				defer cancel()
				done := make(chan []string, 1)
				go func() { done <- w.keeper.HandOver(ctx) }()
				next(t, w, Asked, time.Second)
				for _, name := range nodes.downDuring {
					c.kill(name)
				}
				time.Sleep(time.Second)
				for _, name := range slices.Concat(nodes.downBefore, nodes.downDuring) {
					c.start(name)
				}
				c.release(w, got, lead.Released)
				if held := <-done; held != nil {
					t.Errorf("gave up on %v", held)
				}
			})
		})
	}
}
