package lifecycle

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
)

func TestLateSeedEndsTheBackoff(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 0, nil)
		early := f.Start("early", "10.0.1.1:7946", false)
		defer early.Close()
		var started time.Time
		_, err := early.JoinUntil(t.Context(), []string{harness.FleetSeed}, func(attempt int, _ time.Duration, _ error) {
			if attempt == 8 {
				f.Add(false)
				started = time.Now()
			}
		})
		if took := time.Since(started); err != nil || took > 2*time.Second {
			t.Errorf("it joined %v after the start of its seed: %v", took, err)
		}
	})
}

func TestRejoinThroughAMemberThatHadLeft(t *testing.T) {
	for _, returned := range []bool{true, false} {
		gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
			f := harness.NewFleet(t, net, 3, nil)
			f.Converge()
			stop := func(i int) {
				if err := errors.Join(f.Nodes[i].Leave(t.Context()), f.Nodes[i].Close()); err != nil {
					t.Fatal(err)
				}
				time.Sleep(2 * time.Minute) // until memberlist has forgotten it
			}
			stop(1)
			saved := slices.Collect(f.Nodes[2].View().All())
			stop(2)
			f.Nodes[1] = f.Start("n2", "10.0.0.2:7946", false)
			if returned {
				if _, err := f.Nodes[1].Join(t.Context(), []string{harness.FleetSeed}); err != nil {
					t.Fatal(err)
				}
			}
			stop(0)
			f.Nodes[2] = f.Start("n3", "10.0.0.3:7946", false)
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			if _, err := f.Nodes[2].Rejoin(ctx, nil, saved, nil); (err == nil) != returned {
				t.Errorf("n2 has returned to the cluster: %t; the join through it gave %v", returned, err)
			}
		})
	}
}

func TestNodeFoundByHealingChecksItsAdmission(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 2, func(c *gossip.Config) { c.MaxMembers = 2 })
		f.Edit = nil
		late := f.Start("late", "10.0.1.1:7946", false)
		defer late.Close()
		f.Nodes[0].SetSeeds([]string{"10.0.1.1:7946"})
		if _, met := net.Await(10*time.Minute, func() bool { return late.View().Len() > 1 }); !met {
			t.Fatal("healing has not found the node")
		}
		time.Sleep(6 * time.Second)
		if refusal := late.Info().Refusal; !strings.Contains(refusal, "members.max") {
			t.Errorf("the node that the cluster does not list reports %q", refusal)
		}
	})
}

func TestRestartedCloneYieldsToTheOwner(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 3, nil)
		f.Converge()
		clone := f.Start("n3", "10.0.1.1:7946", false)
		if _, err := clone.Join(t.Context(), []string{harness.FleetSeed}); !errors.Is(err, gossip.ErrNameConflict) {
			t.Fatalf("the clone's join gave %v", err)
		}
		time.Sleep(time.Second)
		saved := clone.Checkpoint()
		clone.Close()
		f.PowerOff(2)
		time.Sleep(time.Minute)
		join := func(addr string, checkpoint []byte) *gossip.Node {
			n := f.Start("n3", addr, false)
			f.Nodes = append(f.Nodes, n)
			harness.MustResume(t, n, checkpoint)
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			if _, err := n.JoinUntil(ctx, []string{harness.FleetSeed}, nil); err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Second)
			return n
		}
		clone = join("10.0.1.1:7946", saved)
		owner := join("10.0.0.3:7946", nil)
		if m, _ := f.Nodes[0].View().Member("n3"); m.State != membership.Alive || m.Addr != owner.Self().Addr {
			t.Errorf("n3 is %v at %v", m.State, m.Addr)
		}
		if clone.Info().Refusal == "" || owner.JoinHistory().NameOwner.IsValid() {
			t.Errorf("the clone reports %q, and the owner would save %+v", clone.Info().Refusal, owner.JoinHistory())
		}
	})
}

func TestRejoinWaitsOnlyForARealSeedOrAfterACrash(t *testing.T) {
	own, other := []string{harness.HostAddr(0)}, []string{harness.HostAddr(1)}
	isNew := func(r *harness.Restarts) { r.Stop(2, 1, 0); r.Saved[0] = harness.SavedRun{} }
	stopsLast := func(r *harness.Restarts) { r.Stop(2, 1); time.Sleep(time.Minute); r.Stop(0) }
	stopsFirst := func(r *harness.Restarts) { r.Stop(0); r.Crash(1, 2) }
	for name, c := range map[string]struct {
		before func(*harness.Restarts)
		seeds  []string
		opts   gossip.ResumeOptions
		alive  int // when Rejoin returns, or 0 if it must wait
	}{
		"a first node":                  {before: isNew, alive: 1},
		"a new node with a real seed":   {before: isNew, seeds: other},
		"peers left, no seed":           {before: stopsLast, alive: 1},
		"peers left, its own seed":      {before: stopsLast, seeds: own, alive: 1},
		"peers left, a real seed":       {before: stopsLast, seeds: other},
		"peers are down, no seed":       {before: stopsFirst},
		"peers are down, its own seed":  {before: stopsFirst, seeds: own, alive: 1},
		"the same with AwaitMembers":    {before: stopsFirst, seeds: own, opts: gossip.ResumeOptions{AwaitMembers: true}},
		"all crashed, its own seed":     {before: func(r *harness.Restarts) { r.Crash(0, 1, 2) }, seeds: own},
		"peers run, its own seed":       {before: func(r *harness.Restarts) { r.Stop(0) }, seeds: own, alive: 3},
		"a peer runs, but not the seed": {before: func(r *harness.Restarts) { r.Stop(1, 0) }, seeds: other, alive: 2},
	} {
		gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
			r := harness.NewRestarts(t, net, 3, time.Minute)
			c.before(r)
			time.Sleep(time.Minute)
			n := r.Start("n1", harness.HostAddr(0), false)
			defer n.Close()
			members, err := n.Resume(r.Saved[0].Checkpoint, c.opts)
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			_, err = n.Rejoin(ctx, c.seeds, members, nil)
			alive := n.View().Count(membership.Alive)
			if (err != nil) != (c.alive == 0) || alive != max(c.alive, 1) {
				t.Errorf("%s: Rejoin returned %v with %d alive, want %d", name, err, alive, c.alive)
			}
		})
	}
}

func TestSkippedResumeIsHarmless(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 1, func(c *gossip.Config) { c.AwaitResume = true })
		if _, err := f.Nodes[0].Rejoin(t.Context(), nil, nil, nil); err != nil {
			t.Fatal(err)
		}
		f.Nodes = append(f.Nodes, f.Start("n2", harness.HostAddr(1), false), f.Start("n3", harness.HostAddr(2), false))
		if _, err := f.Nodes[1].Join(t.Context(), []string{harness.FleetSeed}); err != nil {
			t.Fatal(err)
		}
		f.Nodes[2].SetSeeds([]string{harness.FleetSeed})
		f.Converge()
		suspects := func() bool { return f.Nodes[0].View().Count(membership.Alive) < 3 }
		if _, found := net.Await(time.Minute, suspects); found {
			t.Errorf("the seed has %v", f.Nodes[0].Info().Members)
		}
	})
}

func TestRejoinWithOtherSeedsDoesNotFallBack(t *testing.T) {
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		r := harness.NewRestarts(t, net, 3, time.Minute)
		r.Stop(0)
		time.Sleep(time.Minute)
		n := r.Start("n1", harness.HostAddr(0), false)
		defer n.Close()
		members, err := n.Resume(r.Saved[0].Checkpoint, gossip.ResumeOptions{})
		if err != nil {
			t.Fatal(err)
		}
		for i, timeout := range []time.Duration{time.Second, 5 * time.Second} { // the first ends before the fallback
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			result, err := n.Rejoin(ctx, []string{harness.HostAddr(10 + i)}, members, nil)
			cancel()
			if err == nil {
				t.Errorf("call %d joined the former cluster through %v", i+1, result.Joined)
			}
		}
	})
}
