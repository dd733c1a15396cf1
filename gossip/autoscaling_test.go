package gossip_test

import (
	"flag"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/rotation"
	"heartbeat/gossip/internal/status"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
	"heartbeat/simulator/testtier"
	"heartbeat/simulator/testtier/racefree"
)

var (
	autoscalingFor    = flag.Duration("autoscaling", 0, "run TestAutoscaling with 50 members for this long; 24h has 5,000 replacements")
	autoscalingEvents = flag.Int("autoscaling.events", 16, "events.buffer in TestAutoscaling; churn fills a buffer of any size")
)

// fleet is a cluster in virtual time.
type fleet struct {
	t       *testing.T
	net     *gossiptest.Network
	began   time.Time
	started int
	nodes   []*gossip.Node
	edit    func(*gossip.Config)
}

const fleetSeed = "10.0.0.1:7946"

func newFleet(t *testing.T, net *gossiptest.Network, size int, edit func(*gossip.Config)) *fleet {
	f := &fleet{t: t, net: net, began: time.Now(), edit: edit}
	t.Cleanup(f.close)
	for range size {
		f.add(false)
	}
	return f
}

func (f *fleet) close() {
	for _, n := range f.nodes {
		n.Close()
	}
	f.nodes = nil
}

func (f *fleet) start(name, addr string, ephemeral bool) *gossip.Node {
	return f.startWith(f.config(name, addr, ephemeral))
}

func (f *fleet) config(name, addr string, ephemeral bool) gossip.Config {
	cfg, began := gossip.LAN(), f.began
	cfg.Name, cfg.Transport, cfg.Ephemeral = name, f.net.Host(addr).Transport(), ephemeral
	cfg.Clock = func() time.Duration { return time.Since(began) }
	if f.edit != nil {
		f.edit(&cfg)
	}
	return cfg
}

func (f *fleet) startWith(cfg gossip.Config) *gossip.Node {
	n, err := gossip.Start(f.t.Context(), cfg)
	if err != nil {
		f.t.Fatal(err)
	}
	return n
}

// add starts a member with a new name and address. All but the first have the first as their seed.
func (f *fleet) add(ephemeral bool) {
	f.started++
	n := f.start(fmt.Sprint("n", f.started), fmt.Sprintf("10.0.%d.%d:7946", f.started/256, f.started%256), ephemeral)
	if f.nodes = append(f.nodes, n); f.started > 1 {
		if _, err := n.JoinUntil(f.t.Context(), []string{fleetSeed}, nil); err != nil {
			f.t.Fatal(err)
		}
	}
}

func (f *fleet) host(i int) *gossiptest.Host { return f.net.Host(f.nodes[i].Self().Addr.String()) }

func (f *fleet) powerOff(i int) {
	f.host(i).PowerOff()
	f.nodes[i].Close()
	f.nodes = slices.Delete(f.nodes, i, i+1)
}

// converge returns how long it takes until all members list each other. A suspect counts: a node that misses a
// refutation keeps the suspicion for up to 40 s, and that would dominate a mean.
func (f *fleet) converge() time.Duration {
	f.t.Helper()
	took, ok := f.net.Await(5*time.Minute, func() bool {
		return !slices.ContainsFunc(f.nodes, func(n *gossip.Node) bool {
			view := n.View()
			return view.Count(membership.Alive)+view.Count(membership.Suspect) != len(f.nodes)
		})
	})
	if !ok {
		f.t.Fatalf("the members have not converged: %v", f.nodes[0].Info().Members)
	}
	return took
}

// healingTime is the mean over some partitions of a third of the members.
func (f *fleet) healingTime(partitions int) (mean time.Duration) {
	for range partitions {
		var side []*gossiptest.Host
		for i := 2; i < len(f.nodes); i += 3 {
			side = append(side, f.host(i))
		}
		f.net.Partition(side...)
		time.Sleep(time.Minute)
		f.net.Heal()
		healed := f.converge()
		mean += healed / time.Duration(partitions)
		cleared, _ := f.net.Await(40*time.Second, func() bool {
			return !slices.ContainsFunc(f.nodes, func(n *gossip.Node) bool { return n.View().Count(membership.Suspect) > 0 })
		})
		f.t.Logf("no member is failed after %v, and none is suspect after %v", healed, healed+cleared)
		time.Sleep(40*time.Second - cleared)
	}
	return mean
}

func (f *fleet) problems() (found []string) {
	survey, err := f.nodes[0].Component(status.Name).(*status.Reporter).Survey(f.t.Context())
	if err != nil {
		f.t.Fatal(err)
	}
	for _, p := range survey.Findings {
		if p.Code != "unencrypted" {
			found = append(found, p.Message)
		}
	}
	return found
}

func noProbation(c *gossip.Config) { c.VerdictProbation = 0 } // repeated partitions are flapping

func TestAutoscaling(t *testing.T) {
	testtier.System(t)
	if testing.Short() {
		t.Skip("slow: simulates an hour")
	}
	const permanent = 3
	size, replacements, every, partitions := 10, 100, 24*time.Hour/5000, 0
	if *autoscalingFor > 0 {
		size, replacements, partitions = 50, int(*autoscalingFor/every), 10
	}
	measure := func(replacements int) (cost map[string]float64) {
		gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
			f := newFleet(t, net, permanent, func(c *gossip.Config) {
				noProbation(c)
				c.EventBuffer = *autoscalingEvents
			})
			for len(f.nodes) < size {
				f.add(true)
			}
			f.converge()
			for range replacements {
				f.powerOff(permanent)
				f.add(true)
				time.Sleep(every)
			}
			time.Sleep(time.Minute)
			if found := f.problems(); found != nil {
				t.Errorf("status: %q", found)
			}
			before := net.BytesSent()
			time.Sleep(10 * time.Minute)
			cost = map[string]float64{"idle bytes per node and second": float64(net.BytesSent()-before) / 600 / float64(size)}
			if listed := f.nodes[0].View().Len(); listed != size {
				t.Errorf("%d members are listed, want %d", listed, size)
			}
			if partitions > 0 { // too noisy for a short run; see TestHealingIgnoresDeadNames
				cost["seconds to heal"] = f.healingTime(partitions).Seconds()
			}
			first := f.nodes[0] // it has seen all of the churn
			f.close()
			time.Sleep(time.Minute)
			if racefree.Detector { // the walk takes no locks
				return
			}
			total, byPackage := footprintOf(first)
			cost["bytes of memory"] = float64(total)
			t.Log("memory by package:", byPackage)
		})
		return cost
	}
	stable, scaled := measure(0), measure(replacements)
	for what, base := range stable {
		t.Logf("%s: %.1f stable, %.1f after %d replacements", what, base, scaled[what], replacements)
		if scaled[what] > 1.2*base {
			t.Errorf("%s grew %.2f times", what, scaled[what]/base)
		}
	}
}

func TestHealingIgnoresDeadNames(t *testing.T) {
	testtier.System(t)
	if testing.Short() {
		t.Skip("slow: 2,000 names on every node")
	}
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 6, noProbation)
		var dead []membership.Record
		for i := range 2000 {
			dead = append(dead, membership.Record{
				Name: fmt.Sprint("spot-", i), State: membership.Failed, Age: time.Duration(600+30*i) * time.Second, By: "n1",
				Addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 77, byte(i / 250), byte(i%250 + 1)}), 7946),
			})
		}
		time.Sleep(35 * time.Second)
		gossip.RestoreRecords(f.nodes[0], dead)
		time.Sleep(10 * time.Second)
		for _, n := range f.nodes {
			n.SetSeeds(nil)
			if got := n.View().Count(membership.Failed); got != 2000 {
				t.Fatalf("%s knows %d dead names", n.Self().Name, got)
			}
		}
		took := f.healingTime(4)
		if t.Log("healed in", took); took > 3*time.Second {
			t.Error("want 3s at most")
		}

		for _, m := range dead {
			if err := f.nodes[1].ForceLeave(t.Context(), m.Name, true); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(3 * time.Second)
		for _, n := range f.nodes {
			if listed := n.View().Len(); listed != len(f.nodes) {
				t.Errorf("after pruning, %s lists %d members", n.Self().Name, listed)
			}
		}
	})
}

func TestSeedWithoutSeedsIsFetchedAfterARestart(t *testing.T) {
	for _, size := range []int{2, 3, 12} {
		gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
			f := newFleet(t, net, size, nil)
			for _, down := range []time.Duration{time.Second, 90 * time.Second} {
				time.Sleep(20 * time.Second)
				if err := f.nodes[0].Leave(t.Context()); err != nil {
					t.Fatal(err)
				}
				f.nodes[0].Close()
				time.Sleep(down)
				f.nodes[0] = f.start("n1", fleetSeed, false)
				if took := f.converge(); took > 5*time.Second {
					t.Errorf("%d members, down for %v: back after %v", size, down, took)
				}
			}
		})
	}
}

func TestEphemeralMembersVanishWithoutAProblem(t *testing.T) {
	key, err := gossip.GenerateKey(128)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := newFleet(t, net, 2, func(c *gossip.Config) {
			if c.Keyring, err = gossip.CreateKeyring(dir+"/"+c.Name, key); err != nil {
				t.Fatal(err)
			}
		})
		for range 5 {
			f.add(true)
		}
		time.Sleep(time.Minute)
		events := f.nodes[0].Watch(0)
		for len(f.nodes) > 2 {
			f.powerOff(2)
		}
		for failed := 0; failed < 5; {
			if e, _ := events.Next(t.Context()); e.Change.Kind == membership.ChangeFailed {
				failed++
			}
		}
		time.Sleep(time.Minute)
		if found := f.problems(); found != nil {
			t.Errorf("status: %q", found)
		}
		if got := f.nodes[0].Info().Vanished; got != 5 {
			t.Errorf("%d members count as vanished, want 5", got)
		}
		time.Sleep(membership.EphemeralRetention)
		if listed, journal := f.nodes[0].View().Len(), f.nodes[0].Journal("n3"); listed != 2 || len(journal) > 0 {
			t.Errorf("%d members are listed, and the journal has %v", listed, journal)
		}
		if result := f.rotate(); result.Step != rotation.Done {
			t.Errorf("the rotation waits for members that are forgotten: %+v", result)
		}
	})
}

func TestSeedThatAJoinMissedIsTriedAgainSoon(t *testing.T) {
	for seed := range uint64(4) {
		gossiptest.Run(t, seed+1, func(t *testing.T, net *gossiptest.Network) {
			const other = "10.0.0.3:7946"
			f := newFleet(t, net, 1, nil)
			f.nodes = append(f.nodes, f.start("n2", "10.0.0.2:7946", false), f.start("n3", other, false))
			net.Partition(f.host(2))
			if _, err := f.nodes[1].Join(t.Context(), []string{fleetSeed, other}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(20 * time.Second)
			net.Heal()
			took, ok := net.Await(10*time.Second, func() bool { return f.nodes[1].View().Count(membership.Alive) == 3 })
			if !ok {
				t.Errorf("the second seed is no member after %v", took)
			}
		})
	}
}
