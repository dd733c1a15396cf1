package lifecycle

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
	"heartbeat/simulator/testtier"
)

func firstHosts(count int) (hosts []int) {
	for i := range count {
		hosts = append(hosts, i)
	}
	return hosts
}

// shortRetention lets an uptime of minutes outlast every record, as days do with the defaults.
func shortRetention(c *gossip.Config) { c.ForgetFailed, c.ForgetLeft = 5*time.Minute, 5*time.Minute }

var fullStops = []restartCase{
	{"all stop together and start split", 5, harness.Settled, func(r *harness.Restarts) {
		r.StopTogether(0, 0, 1, 2, 3, 4)
		r.Cut(3, 4)
		r.Run(0, 1, 2, 3, 4)
		r.WantDeciding(0, 1, 2)
	}},
	{"of equal halves, the one with the first name wins", 4, harness.Settled, func(r *harness.Restarts) {
		r.StopTogether(0, 0, 1, 2, 3)
		r.Cut(1, 2)
		r.Run(0, 1, 2, 3)
		r.WantDeciding(0, 3)
	}},
	{"a member of the new majority visits the rest", 5, harness.Settled, func(r *harness.Restarts) {
		r.StopTogether(0, 0, 1, 2, 3, 4)
		r.Run(0, 1, 2)
		r.WantDeciding(0, 1, 2)
		r.Stop(2)
		r.Cut(2, 3, 4)
		r.Run(2, 3, 4)
		time.Sleep(4 * time.Second)
		r.Stop(2)
		r.WantDeciding(0, 1)
	}},
	{"one node misses the leave of the host that stays down", 5, harness.Settled, func(r *harness.Restarts) {
		r.Cut(0)
		r.Stop(4)
		time.Sleep(2 * time.Second) // until gossip about it has ended
		r.Net.Heal()
		r.StopTogether(0, 0, 1, 2, 3)
		r.Run(0, 1, 2, 3)
		r.WantDeciding(0, 1, 2, 3)
	}},
	{"a member returns just before the others stop together", 5, harness.Settled, func(r *harness.Restarts) {
		r.Stop(4, 3)
		r.Run(4)
		time.Sleep(3 * time.Second)
		r.StopTogether(0, 0, 1, 2)
		r.Cut(4)
		r.Run(0, 1, 2, 3)
		r.WantDeciding(4)
	}},
}

func TestFullStopHasOneMajority(t *testing.T) {
	for i, c := range fullStops {
		t.Run(c.name, func(t *testing.T) {
			if i > 0 {
				testtier.System(t)
			}
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				c.run(harness.NewRestartsWith(t, net, c.size, 6*time.Minute, shortRetention))
			})
		})
	}
}

// The last host has saved all others as left. They know its own leave only from their saved lists.
func TestLastHostOfAFullStopReturnsLateWithoutSeeds(t *testing.T) {
	for restarts := 1; restarts <= 2; restarts++ {
		gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
			r := harness.NewRestarts(t, net, 4, harness.Settled)
			r.Seeds = nil
			r.StopTogether(1200*time.Millisecond, 0, 1, 2, 3)
			for i := range restarts {
				if i > 0 {
					r.StopTogether(0, 0, 1, 2)
				}
				r.Run(0, 1, 2)
				time.Sleep(75 * time.Second)
			}
			r.Run(3)
			r.WantDeciding(0, 1, 2, 3)
		})
	}
}

// lastHostReturnsCutOff stops four hosts without seeds together, and starts the last one late and without a network.
func lastHostReturnsCutOff(t *testing.T, net *gossiptest.Network) *harness.Restarts {
	r := harness.NewRestarts(t, net, 4, harness.Settled)
	r.Seeds = nil
	r.StopTogether(1200*time.Millisecond, 0, 1, 2, 3)
	r.Run(0, 1, 2)
	time.Sleep(75 * time.Second)
	r.Cut(3)
	r.Run(3)
	return r
}

func TestLastHostOfAFullStopReturnsBeforeItsNetwork(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := lastHostReturnsCutOff(t, net)
		time.Sleep(2 * time.Minute)
		net.Heal()
		r.AwaitDeciding(45*time.Second, 0, 1, 2, 3)
	})
}

// New seeds may lead to another cluster, which the node would otherwise merge with its former one.
func TestOtherSeedsEndTheSearchForDepartedMembers(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := lastHostReturnsCutOff(t, net)
		time.Sleep(time.Minute)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := r.All[3].Rejoin(ctx, []string{harness.HostAddr(7)}, nil, nil); err == nil {
			t.Fatal("n4 has joined a seed that does not run")
		}
		net.Heal()
		time.Sleep(2 * time.Minute)
		if alive := r.All[3].View().Count(membership.Alive); alive != 1 {
			t.Errorf("n4 lists %d members as alive", alive)
		}
	})
}

// One cluster with the default retention goes through a full stop, and another through the stops of some members.
func TestOneMajorityAfterDaysOfUptime(t *testing.T) {
	testtier.System(t)
	for _, c := range []restartCase{fullStops[0], partialStops[0]} {
		gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
			r := harness.NewRestartsWith(t, net, c.size, 73*time.Hour, func(c *gossip.Config) {
				c.ProbeInterval = time.Minute // or those days take minutes
			})
			r.Edit = nil
			c.run(r)
		})
	}
}

func TestMostOfAHundredSufficeAfterAFullStop(t *testing.T) {
	testtier.System(t)
	testLargeFullStop(t, 100)
}

func TestMostOfThreeHundredSufficeAfterAFullStop(t *testing.T) {
	testtier.System(t)
	testLargeFullStop(t, 300)
}

// All nodes stop within half a second under 1% loss, and 95% return.
func testLargeFullStop(t *testing.T, size int) {
	for seed := range uint64(max(1, *restartOrders/6)) {
		gossiptest.Run(t, seed+1, func(t *testing.T, net *gossiptest.Network) {
			f := harness.NewFleet(t, net, 0, nil)
			for i := range size {
				f.Nodes = append(f.Nodes, f.Start(fmt.Sprint("n", i+1), harness.HostAddr(i), false))
			}
			if err := gossip.Converge(t.Context(), f.Nodes); err != nil {
				t.Fatal(err)
			}
			r := harness.RestartsOf(f)
			r.Seeds = r.Seeds[:2]
			net.SetLoss(0.01)
			time.Sleep(35 * time.Second)
			r.StopTogether(500*time.Millisecond, rand.New(rand.NewPCG(seed, 0)).Perm(size)...)
			time.Sleep(20 * time.Second)
			back := firstHosts(size - size/20)
			for _, i := range back {
				r.Run(i)
				time.Sleep(3 * time.Second / time.Duration(size))
			}
			time.Sleep(45 * time.Second)
			if got := r.Deciding(); !slices.Equal(got, back) {
				t.Errorf("seed %d: %d of %d are the majority; n1 lists %v", seed+1, len(got), len(back), r.All[0].Info().Members)
			}
		})
	}
}

func TestClusterWithoutSeedsReturnsAfterALongStop(t *testing.T) {
	key, err := gossip.GenerateKey(256)
	if err != nil {
		t.Fatal(err)
	}
	for _, keyed := range []bool{false, true} {
		t.Run(fmt.Sprint("key ", keyed), func(t *testing.T) {
			if keyed {
				testtier.System(t)
			}
			for _, order := range [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}} {
				for _, pause := range []time.Duration{time.Second, 72 * time.Hour} {
					gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
						r := harness.NewRestartsWith(t, net, 3, 5*time.Second, func(c *gossip.Config) {
							if keyed {
								c.Keyring, _ = gossip.NewKeyring(key) // it is valid
							}
						})
						r.Seeds = nil
						r.Stop(0, 1, 2)
						time.Sleep(pause)
						for _, i := range order {
							r.Run(i)
							time.Sleep(3 * time.Second)
						}
						for _, n := range r.All {
							if alive := n.View().Count(membership.Alive); alive != 3 {
								t.Errorf("key %v, stopped for %v, %q: %s lists %d members", keyed, pause, r.Steps, n.Self().Name, alive)
							}
						}
					})
				}
			}
		})
	}
}

func TestLastHostRejoinsWithoutSeedsAfterAForceLeave(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestarts(t, net, 3, harness.Settled)
		r.Seeds = nil
		r.Stop(0, 1, 2)
		r.Run(0, 1)
		r.WantDeciding()
		if err := r.All[0].ForceLeave(t.Context(), "n3", false); err != nil {
			t.Fatal(err)
		}
		r.WantDeciding(0, 1)
		r.Run(2)
		if _, ok := net.Await(5*time.Second, func() bool { return r.All[0].View().Count(membership.Alive) == 3 }); !ok {
			t.Errorf("n1 lists %+v", r.All[0].Info().Members)
		}
	})
}

// Three servers and four ephemeral workers lose power. n3 owns the sessions and stays down. The other servers return
// with two new workers, which count in place of the former ones.
func TestServersThatReturnBesideNewWorkersReleaseSessions(t *testing.T) {
	testtier.System(t)
	const sessions = 30
	files := t.TempDir()
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		servers := []string{"n1", "n2", "n3"}
		r := harness.RestartsOf(harness.NewFleet(t, net, 0, func(c *gossip.Config) { c.Ephemeral = !slices.Contains(servers, c.Name) }))
		r.All, r.Saved = make([]*gossip.Node, 9), make([]harness.SavedRun, 9)
		r.Seeds, r.SessionDir = []string{harness.HostAddr(0), harness.HostAddr(1)}, files
		r.Run(0, 1, 2, 3, 4, 5, 6)
		time.Sleep(harness.Settled)
		for i := range sessions {
			if _, err := r.All[2].OpenSession(gossip.Session{ID: fmt.Sprint("client", i), TTL: time.Hour}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(10 * time.Second)
		r.Crash(0, 1, 2, 3, 4, 5, 6)
		r.Run(0, 1, 7, 8)
		time.Sleep(3 * time.Minute)
		released := 0
		for _, i := range []int{0, 1, 7, 8} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			releases, _ := r.All[i].ClaimReleases(ctx, sessions, time.Minute) // without any, it times out
			released += len(releases)
			cancel()
		}
		if released == 0 {
			t.Error("no session of n3 was released within three minutes")
		}
	})
}

// Two of five nodes lose power, and start again while their uplink is down.
func TestResumedMinorityReleasesNoSession(t *testing.T) {
	testtier.System(t)
	files := t.TempDir()
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.RestartsOf(harness.NewFleet(t, net, 0, nil))
		r.All, r.Saved = make([]*gossip.Node, 5), make([]harness.SavedRun, 5)
		r.Seeds, r.SessionDir = []string{harness.HostAddr(0), harness.HostAddr(3)}, files
		r.Run(0, 1, 2, 3, 4)
		time.Sleep(harness.Settled)
		for i := range 30 {
			if _, err := r.All[i%3].OpenSession(gossip.Session{ID: fmt.Sprint("client", i), TTL: time.Hour}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(10 * time.Second)
		r.Crash(3, 4)
		r.Cut(3, 4)
		time.Sleep(time.Minute)
		r.Run(3, 4)
		time.Sleep(12 * time.Minute)
		for _, n := range r.All[3:] {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if releases, _ := n.ClaimReleases(ctx, 100, time.Minute); len(releases) > 0 {
				t.Errorf("%s releases %d live sessions", n.Self().Name, len(releases))
			}
			cancel()
		}
		r.WantDeciding(0, 1, 2)
	})
}

func TestPeersCannotCountANodeThatIsLoadingItsCheckpoint(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestarts(t, net, 5, harness.Settled)
		r.Stop(0, 1, 2, 3)
		r.Cut(4)
		r.Run(0, 1, 2)
		r.Loading = 5 * time.Second
		joiner, joined := r.All[0], make(chan error, 1)
		time.AfterFunc(time.Second, func() {
			_, err := joiner.Join(t.Context(), []string{harness.HostAddr(3)})
			joined <- err
		})
		r.Run(3)
		if err := <-joined; err != nil {
			t.Errorf("the join did not wait for Resume: %v", err)
		}
		r.WantDeciding(4)
	})
}

// Gossip does not carry records, and the only node that has this one shares it with just a few.
func TestOneNodeThatHeardALeaveSuffices(t *testing.T) {
	testtier.System(t)
	const size, hearer, absent = 30, 28, 29
	for _, delay := range []time.Duration{2 * time.Second, time.Minute} {
		t.Run(fmt.Sprint("it starts ", delay, " after the others"), func(t *testing.T) {
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				r := harness.NewRestartsWith(t, net, size, harness.Settled, func(c *gossip.Config) {
					if c.Name == fmt.Sprint("n", absent+1) { // its leave must reach the one peer on its side
						c.GossipNodes, c.RetransmitMult = size, 2*size
					}
				})
				r.Seeds = r.Seeds[:1]
				r.Cut(hearer, absent)
				r.StopTogether(0, firstHosts(size)...)
				net.Heal()
				r.Run(firstHosts(hearer)...)
				time.Sleep(delay)
				r.Run(hearer)
				r.AwaitDeciding(20*time.Second, firstHosts(absent)...)
			})
		})
	}
}
