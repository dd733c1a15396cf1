package lifecycle

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/internal/status"
	"heartbeat/simulator/gossiptest"
	"heartbeat/simulator/testtier"
)

var restartOrders = flag.Int("restart-orders", 12, "seeds of the tests with random restarts")

type restartCase struct {
	name string
	size int
	age  time.Duration
	run  func(*harness.Restarts)
}

var partialStops = []restartCase{
	{"three of five return beyond a partition", 5, harness.Settled, func(r *harness.Restarts) {
		r.Stop(2, 3, 4)
		r.Cut(2, 3, 4)
		r.Run(2, 3, 4)
		r.WantDeciding(0, 1)
		r.Net.Heal()
		r.AwaitDeciding(40*time.Second, 0, 1, 2, 3, 4)
	}},
	{"the same in a young cluster", 5, 0, func(r *harness.Restarts) {
		r.Stop(2, 3, 4)
		r.Cut(2, 3, 4)
		r.Run(2, 3, 4)
		r.WantDeciding(0, 1)
	}},
	{"one stays in a young cluster", 3, 0, func(r *harness.Restarts) {
		r.Stop(2, 1)
		r.Cut(0)
		r.Run(1, 2)
		r.WantDeciding(0)
	}},
	{"two join a stayer that has not noticed the partition", 5, harness.Settled, func(r *harness.Restarts) {
		r.Stop(3, 4)
		r.Cut(0, 3, 4)
		r.Run(3, 4)
		r.WantDeciding(1, 2)
	}},
	{"two join a side that has missed their leave", 7, harness.Settled, func(r *harness.Restarts) {
		r.Cut(5, 6)
		time.Sleep(time.Minute)
		r.Stop(3, 4)
		r.Net.Heal()
		r.Cut(3, 4, 5, 6)
		r.Run(3, 4)
		r.WantDeciding(0, 1, 2)
	}},
	{"the only stayer has returned since the first stop", 3, harness.Settled, func(r *harness.Restarts) {
		r.Stop(2, 0)
		r.Run(2)
		time.Sleep(20 * time.Second)
		r.Stop(1)
		r.Cut(2)
		r.Run(0, 1)
		r.WantDeciding(2)
	}},
	{"one of them remembers an earlier leave of the stayer", 3, harness.Settled, func(r *harness.Restarts) {
		r.Stop(2, 1)
		time.Sleep(20 * time.Second)
		r.Run(2)
		time.Sleep(20 * time.Second)
		r.Stop(0)
		r.Cut(2)
		r.Run(1)
		time.Sleep(5 * time.Second)
		r.Run(0)
		r.WantDeciding(2)
	}},
	{"it breaks no tie in a young cluster", 5, 10 * time.Second, func(r *harness.Restarts) {
		r.Stop(4)
		time.Sleep(time.Second)
		r.Cut(0, 1)
		r.Run(4)
		time.Sleep(time.Minute)
		r.AwaitDeciding(0, 0, 1)
	}},
	{"a second restart is no readmission", 5, harness.Settled, func(r *harness.Restarts) {
		r.Stop(2, 3, 4)
		r.Cut(2, 3, 4)
		r.Run(2, 3, 4)
		time.Sleep(time.Minute)
		r.Stop(2, 3, 4)
		r.Run(2, 3, 4)
		r.WantDeciding(0, 1)
	}},
	{"force-leave ends the wait", 3, harness.Settled, func(r *harness.Restarts) {
		r.Stop(0, 1)
		r.Cut(2)
		r.Run(0, 1)
		r.WantDeciding(2)
		survey, err := r.All[0].Component(status.Name).(*status.Reporter).Survey(r.T.Context())
		explains := func(f status.Finding) bool { return f.Code == "readmission_pending" }
		if err != nil || !slices.ContainsFunc(survey.Findings, explains) {
			r.T.Errorf("the status does not name the wait: %+v, %v", survey, err)
		}
		if err := r.All[0].ForceLeave(r.T.Context(), "n3", false); err != nil {
			r.T.Fatal(err)
		}
		r.AwaitDeciding(10*time.Second, 0, 1, 2)
	}},
	{"a rolling restart keeps the majority", 3, harness.Settled, func(r *harness.Restarts) {
		for i := range 2 {
			r.Stop(i)
			r.Run(i)
			r.AwaitDeciding(3*time.Second, 0, 1, 2)
		}
		r.Cut(2)
		r.WantDeciding(0, 1)
	}},
	{"one of three dies while another is stopped", 3, harness.Settled, func(r *harness.Restarts) {
		r.Stop(2)
		r.Cut(0)
		r.Run(2)
		r.WantDeciding(1, 2)
	}},
	{"all restart beside a host that is long dead", 4, harness.Settled, func(r *harness.Restarts) {
		r.Cut(0)
		time.Sleep(time.Minute)
		r.Stop(1, 2, 3)
		r.Run(1, 2, 3)
		r.WantDeciding(1, 2, 3)
	}},
}

func TestStoppedMembersCountOnlyOnceReadmitted(t *testing.T) {
	for i, c := range partialStops {
		t.Run(c.name, func(t *testing.T) {
			if i > 1 {
				testtier.System(t)
			}
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) { c.run(harness.NewRestarts(t, net, c.size, c.age)) })
		})
	}
}

// n3 is cut off while n4 and n5 return. It then meets n1, which has just lost the others or was isolated too.
func TestStayerThatMissedAReadmissionIsNoMajority(t *testing.T) {
	testtier.System(t)
	for seed := range uint64(*restartOrders) {
		gossiptest.Run(t, seed+1, func(t *testing.T, net *gossiptest.Network) {
			rng := rand.New(rand.NewPCG(seed, 0))
			upTo := func(d time.Duration) time.Duration { return time.Duration(rng.Int64N(int64(d))) }
			r := harness.NewRestarts(t, net, 5, 35*time.Second)
			r.Stop(3, 4)
			time.Sleep(time.Second)
			r.Cut(2)
			r.Run(3, 4)
			time.Sleep(12*time.Second + upTo(30*time.Second))
			if seed%2 == 1 {
				for _, other := range []int{1, 3, 4} {
					net.Cut(net.Host(harness.HostAddr(0)), net.Host(harness.HostAddr(other)))
				}
				time.Sleep(upTo(25 * time.Second))
			}
			net.Heal()
			r.Cut(0, 2)
			r.WantDeciding(1, 3, 4)
		})
	}
}

func TestOneMajorityInAnyOrderOfRestarts(t *testing.T) {
	testtier.System(t)
	for seed := range uint64(*restartOrders) {
		gossiptest.Run(t, seed+1, func(t *testing.T, net *gossiptest.Network) {
			rng := rand.New(rand.NewPCG(seed, 0))
			age := []time.Duration{40 * time.Second, 21 * time.Minute}[seed%2] // the second outlasts every record
			r := harness.NewRestartsWith(t, net, 3+rng.IntN(4), age, func(c *gossip.Config) {
				c.ForgetFailed, c.ForgetLeft = 20*time.Minute, 20*time.Minute
			})
			side := rng.Perm(len(r.All))[:1+rng.IntN(len(r.All)-1)]
			const steps = 10
			cutAt := rng.IntN(steps)
			for step := range steps {
				if step == cutAt {
					r.Cut(side...)
				}
				if i := rng.IntN(len(r.All)); r.All[i] == nil {
					r.Run(i)
				} else {
					r.Stop(i)
				}
				pause := []time.Duration{time.Second, 3 * time.Second, 15 * time.Second, 40 * time.Second}[rng.IntN(4)]
				r.Note("wait %s", pause)
				time.Sleep(pause)
			}
			var everybody []int
			for i, n := range r.All {
				if everybody = append(everybody, i); n == nil {
					r.Run(i)
				}
			}
			time.Sleep(70 * time.Second)
			deciding := r.Deciding()
			inside := slices.DeleteFunc(slices.Clone(deciding), func(i int) bool { return !slices.Contains(side, i) })
			if len(inside) > 0 && len(inside) < len(deciding) {
				t.Errorf("seed %d: after %q, the hosts %v on both sides take themselves for the majority", seed, r.Steps, deciding)
			}
			r.Net.Heal()
			r.Note("heal with seed %d", seed)
			r.AwaitDeciding(2*time.Minute, everybody...)
		})
	}
}

// The restarted member counts at once, and the others only when they are 30 s old. No member's state changes then.
func TestTieEndsWhenAYoungClusterBecomesStable(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestarts(t, net, 3, 0)
		r.Stop(0)
		r.Run(0)
		r.AwaitDeciding(3*time.Second, 0, 1, 2)
		time.Sleep(time.Second)
		r.Net.Host(harness.HostAddr(0)).Kill()
		r.All[0].Close()
		r.All[0] = nil
		time.Sleep(20 * time.Second)
		r.AwaitDeciding(15*time.Second, 1, 2)
	})
}

// The new host has never heard of the two members beyond the partition, but can get copies of their sessions.
func TestNewHostBesideAWaitingMemberReleasesNothing(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestarts(t, net, 3, time.Minute)
		r.Stop(2)
		r.Cut(0, 1)
		r.Run(2)
		newcomer := r.Start("n4", harness.HostAddr(3), false)
		r.All, r.Nodes = append(r.All, newcomer), append(r.Nodes, newcomer)
		r.Cut(0, 1)
		if _, err := newcomer.Join(t.Context(), []string{harness.HostAddr(2)}); err != nil {
			t.Fatal(err)
		}
		for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(time.Second) {
			if slices.Contains(r.Deciding(), 3) && harness.ConfirmMajority(newcomer) {
				t.Fatalf("the new host would release sessions after %v", time.Since(began))
			}
		}
	})
}

// Both members of a pair restart, each on its side of a partition.
func TestLaterOfTwoMembersReturnsAlone(t *testing.T) {
	for gap := time.Duration(0); gap <= 1200*time.Millisecond; gap += 150 * time.Millisecond {
		for later := range 2 {
			t.Run(fmt.Sprintf("n%d stops %v later", later+1, gap), func(t *testing.T) {
				if gap > 300*time.Millisecond {
					testtier.System(t)
				}
				gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
					r := harness.NewRestarts(t, net, 2, time.Minute)
					var stopping sync.WaitGroup
					stopping.Go(func() { r.Leave(1 - later) })
					time.Sleep(gap)
					r.Leave(later)
					stopping.Wait()
					r.Cut(0)
					r.Run(0, 1)
					time.Sleep(time.Minute)
					got := r.Deciding()
					if len(got) > 1 || gap >= 300*time.Millisecond && !slices.Equal(got, []int{later}) {
						t.Errorf("hosts %v decide with the checkpoints\n%s%s", got, r.Saved[0].Checkpoint, r.Saved[1].Checkpoint)
					}
				})
			})
		}
	}
}

// A loop stops each member as soon as the one before has exited. The others cannot form a majority without the last.
func TestLastOfALoopOfStopsReturnsAlone(t *testing.T) {
	for size := 2; size <= 6; size++ {
		t.Run(fmt.Sprint(size, " members"), func(t *testing.T) {
			if size > 3 {
				testtier.System(t)
			}
			gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
				r := harness.NewRestarts(t, net, size, time.Minute)
				hosts := []int{0, 1, 2, 3, 4, 5}[:size]
				r.Stop(hosts...)
				r.Cut(size - 1)
				r.Run(hosts...)
				time.Sleep(time.Minute)
				r.AwaitDeciding(time.Second, size-1)
			})
		})
	}
}
