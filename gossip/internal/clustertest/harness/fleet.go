package harness

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/rotation"
	"heartbeat/gossip/internal/status"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
)

// Fleet is a cluster in virtual time.
type Fleet struct {
	T       *testing.T
	Net     *gossiptest.Network
	began   time.Time
	Started int
	Nodes   []*gossip.Node
	Edit    func(*gossip.Config)
}

// FleetSeed is the address of a fleet's first member.
const FleetSeed = "10.0.0.1:7946"

// NewFleet starts n1..nN with the LAN profile, as changed by edit. It does not wait until they converge.
func NewFleet(t *testing.T, net *gossiptest.Network, size int, edit func(*gossip.Config)) *Fleet {
	f := &Fleet{T: t, Net: net, began: time.Now(), Edit: edit}
	t.Cleanup(f.Close)
	for range size {
		f.Add(false)
	}
	return f
}

func (f *Fleet) Close() {
	for _, n := range f.Nodes {
		n.Close()
	}
	f.Nodes = nil
}

// Start starts a node that has not joined and is not in Nodes. The caller closes it.
func (f *Fleet) Start(name, addr string, ephemeral bool) *gossip.Node {
	return f.StartWith(f.Config(name, addr, ephemeral))
}

func (f *Fleet) Config(name, addr string, ephemeral bool) gossip.Config {
	cfg, began := gossip.LAN(), f.began
	cfg.Name, cfg.Transport, cfg.Ephemeral = name, f.Net.Host(addr).Transport(), ephemeral
	cfg.Clock = func() time.Duration { return time.Since(began) }
	if f.Edit != nil {
		f.Edit(&cfg)
	}
	return cfg
}

func (f *Fleet) StartWith(cfg gossip.Config) *gossip.Node {
	n, err := gossip.Start(f.T.Context(), cfg)
	if err != nil {
		f.T.Fatal(err)
	}
	return n
}

// Add starts a member with a new name and address. All but the first have the first as their seed.
func (f *Fleet) Add(ephemeral bool) {
	f.Started++
	n := f.Start(fmt.Sprint("n", f.Started), fmt.Sprintf("10.0.%d.%d:7946", f.Started/256, f.Started%256), ephemeral)
	if f.Nodes = append(f.Nodes, n); f.Started > 1 {
		if _, err := n.JoinUntil(f.T.Context(), []string{FleetSeed}, nil); err != nil {
			f.T.Fatal(err)
		}
	}
}

func (f *Fleet) Host(i int) *gossiptest.Host { return f.Net.Host(f.Nodes[i].Self().Addr.String()) }

// PowerOff silences a member and removes it from Nodes, which shifts the later indexes.
func (f *Fleet) PowerOff(i int) {
	f.Host(i).PowerOff()
	f.Nodes[i].Close()
	f.Nodes = slices.Delete(f.Nodes, i, i+1)
}

// Converge returns how long it takes until all members list each other. A suspect counts: a node that misses a
// refutation keeps the suspicion for up to 40 s, and that would dominate a mean.
func (f *Fleet) Converge() time.Duration {
	f.T.Helper()
	took, ok := f.Net.Await(5*time.Minute, func() bool {
		return !slices.ContainsFunc(f.Nodes, func(n *gossip.Node) bool {
			view := n.View()
			return view.Count(membership.Alive)+view.Count(membership.Suspect) != len(f.Nodes)
		})
	})
	if !ok {
		f.T.Fatalf("the members have not converged: %v", f.Nodes[0].Info().Members)
	}
	return took
}

// HealingTime is the mean over some partitions of a third of the members.
func (f *Fleet) HealingTime(partitions int) (mean time.Duration) {
	for range partitions {
		var side []*gossiptest.Host
		for i := 2; i < len(f.Nodes); i += 3 {
			side = append(side, f.Host(i))
		}
		f.Net.Partition(side...)
		time.Sleep(time.Minute)
		f.Net.Heal()
		healed := f.Converge()
		mean += healed / time.Duration(partitions)
		cleared, _ := f.Net.Await(40*time.Second, func() bool {
			return !slices.ContainsFunc(f.Nodes, func(n *gossip.Node) bool { return n.View().Count(membership.Suspect) > 0 })
		})
		f.T.Logf("no member is failed after %v, and none is suspect after %v", healed, healed+cleared)
		time.Sleep(40*time.Second - cleared)
	}
	return mean
}

// Problems returns the findings of the first member's status.
func (f *Fleet) Problems() (found []string) {
	survey, err := f.Nodes[0].Component(status.Name).(*status.Reporter).Survey(f.T.Context())
	if err != nil {
		f.T.Fatal(err)
	}
	for _, p := range survey.Findings {
		if p.Code != "unencrypted" {
			found = append(found, p.Message)
		}
	}
	return found
}

func (f *Fleet) AwaitFailed(nodes []*gossip.Node, want int, within time.Duration) {
	f.T.Helper()
	differs := func(n *gossip.Node) bool { return n.View().Count(membership.Failed) != want }
	if _, ok := f.Net.Await(within, func() bool { return !slices.ContainsFunc(nodes, differs) }); !ok {
		n := nodes[slices.IndexFunc(nodes, differs)]
		f.T.Fatalf("after %v, %s has %v, want %d failed", within, n.Self().Name, n.Info().Members, want)
	}
}

// Retire makes the last member leave for good.
func (f *Fleet) Retire() {
	last := len(f.Nodes) - 1
	if err := f.Nodes[last].Leave(f.T.Context()); err != nil {
		f.T.Fatal(err)
	}
	f.PowerOff(last)
}

// AwaitState waits until all nodes have the member in that state, where 0 means not listed.
func (f *Fleet) AwaitState(limit time.Duration, name string, want membership.State) {
	f.T.Helper()
	var states []membership.State
	_, ok := f.Net.Await(limit, func() bool {
		states = nil
		for _, n := range f.Nodes {
			m, _ := n.View().Member(name)
			states = append(states, m.State)
		}
		return !slices.ContainsFunc(states, func(s membership.State) bool { return s != want })
	})
	if !ok {
		f.T.Fatalf("%s is %v, want %v everywhere", name, states, want)
	}
}

// StaysGone fails if one of the nodes lists the member as alive within 5 s.
func (f *Fleet) StaysGone(name string, nodes []*gossip.Node) {
	f.T.Helper()
	lists := func(n *gossip.Node) bool {
		m, _ := n.View().Member(name)
		return m.State == membership.Alive
	}
	if _, revived := f.Net.Await(5*time.Second, func() bool { return slices.ContainsFunc(nodes, lists) }); revived {
		f.T.Errorf("%s is alive again", name)
	}
}

// AddSleeper adds a node that probes too rarely to notice anything, and cuts it off. The last member stays last.
func (f *Fleet) AddSleeper() *gossip.Node {
	f.Edit = func(c *gossip.Config) { c.ProbeInterval = time.Hour }
	f.Add(false)
	f.Edit = nil
	i := len(f.Nodes) - 2
	f.Nodes[i], f.Nodes[i+1] = f.Nodes[i+1], f.Nodes[i]
	f.Converge()
	time.Sleep(5 * time.Second)
	f.Net.Partition(f.Host(i))
	return f.Nodes[i]
}

func (f *Fleet) Join(n *gossip.Node) {
	f.T.Helper()
	if _, err := n.Join(f.T.Context(), []string{FleetSeed}); err != nil {
		f.T.Fatal(err)
	}
}

// RestartFirst restarts the first nodes at once, with the state that an agent saves.
func (f *Fleet) RestartFirst(count int) {
	for i, old := range f.Nodes[:count] {
		self, checkpoint := old.Self(), old.Checkpoint()
		f.Host(i).PowerOff()
		old.Close()
		defer func() {
			f.Nodes[i] = f.Start(self.Name, self.Addr.String(), false)
			MustResume(f.T, f.Nodes[i], checkpoint)
		}()
	}
}

func (f *Fleet) Rotate() rotation.Result {
	f.T.Helper()
	result, err := f.Nodes[0].Component(rotation.Name).(*rotation.Manager).Rotate(f.T.Context(), false)
	if err != nil {
		f.T.Fatal(err)
	}
	return result
}
