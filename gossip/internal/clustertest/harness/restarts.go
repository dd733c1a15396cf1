package harness

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
)

// Restarts is a cluster whose nodes stop and start with the state that an agent saves.
type Restarts struct {
	*Fleet
	All   []*gossip.Node // by host; nil while it is stopped
	Saved []SavedRun
	Steps []string
	Seeds []string
	// Loading is the time between Start and Resume.
	Loading time.Duration
	// SessionDir has the session stores, if it is set.
	SessionDir string
}

// SavedRun is the state that an agent would have on disk.
type SavedRun struct {
	Checkpoint, board []byte
}

// NewRestarts returns a cluster that has converged and then run for the given time.
func NewRestarts(t *testing.T, net *gossiptest.Network, size int, age time.Duration) *Restarts {
	return NewRestartsWith(t, net, size, age, nil)
}

func NewRestartsWith(t *testing.T, net *gossiptest.Network, size int, age time.Duration, edit func(*gossip.Config),
) *Restarts {
	f := NewFleet(t, net, size, edit)
	f.Converge()
	time.Sleep(age)
	return RestartsOf(f)
}

func RestartsOf(f *Fleet) *Restarts {
	r := &Restarts{Fleet: f, All: slices.Clone(f.Nodes), Saved: make([]SavedRun, len(f.Nodes))}
	for i := range r.All {
		r.Seeds = append(r.Seeds, HostAddr(i))
	}
	return r
}

// HostAddr returns the address of a host of Restarts. Host 0 runs n1.
func HostAddr(i int) string { return fmt.Sprintf("10.0.%d.%d:7946", i/250, i%250+1) }

func (r *Restarts) Note(format string, args ...any) {
	r.Steps = append(r.Steps, fmt.Sprintf(format, args...))
}

// Stop has the hosts leave one after the other, and saves their state.
func (r *Restarts) Stop(hosts ...int) {
	for _, i := range hosts {
		r.Note("stop n%d", i+1)
		r.Leave(i)
	}
}

func (r *Restarts) Leave(i int) {
	n := r.All[i]
	saved := SavedRun{board: n.SaveBoard()}
	_ = n.Leave(r.T.Context()) // nobody confirms it at a node that is cut off
	saved.Checkpoint = n.Checkpoint()
	n.Close()
	r.All[i], r.Saved[i] = nil, saved
}

// Crash saves the state of the hosts and powers them off at once.
func (r *Restarts) Crash(hosts ...int) {
	r.Note("crash %v", hosts)
	for _, i := range hosts {
		r.Saved[i] = SavedRun{Checkpoint: r.All[i].Checkpoint(), board: r.All[i].SaveBoard()}
		r.Net.Host(HostAddr(i)).PowerOff()
	}
	for _, i := range hosts {
		r.All[i].Close()
		r.All[i] = nil
	}
}

// Run starts the hosts from their saved state. They rejoin in the background.
func (r *Restarts) Run(hosts ...int) {
	for _, i := range hosts {
		r.Note("start n%d", i+1)
		cfg := r.Config(fmt.Sprint("n", i+1), HostAddr(i), false)
		cfg.AwaitResume = true
		n, saved := r.StartWith(cfg), r.Saved[i]
		r.All[i], r.Nodes = n, append(r.Nodes, n)
		time.Sleep(r.Loading)
		members := MustResume(r.T, n, saved.Checkpoint)
		if saved.board != nil {
			if err := n.RecallBoard(saved.board); err != nil {
				r.T.Fatal(err)
			}
		}
		if r.SessionDir != "" {
			if err := n.OpenSessionStore(filepath.Join(r.SessionDir, n.Self().Name)); err != nil {
				r.T.Fatal(err)
			}
		}
		go func() {
			_, _ = n.Rejoin(context.Background(), r.Seeds, members, nil) // it ends with the node
			n.SetSeeds(r.Seeds)
		}()
	}
}

// Cut partitions the hosts from all others.
func (r *Restarts) Cut(side ...int) {
	r.Note("cut off %v", side)
	var hosts []*gossiptest.Host
	for _, i := range side {
		hosts = append(hosts, r.Net.Host(HostAddr(i)))
	}
	r.Net.Partition(hosts...)
}

// Deciding lists the running nodes that would release other nodes' sessions.
func (r *Restarts) Deciding() (hosts []int) {
	for i, n := range r.All {
		if n == nil {
			continue
		}
		if n.View().Majority().MayAct() {
			hosts = append(hosts, i)
		}
	}
	return hosts
}

func (r *Restarts) AwaitDeciding(within time.Duration, want ...int) {
	r.T.Helper()
	if _, ok := r.Net.Await(within, func() bool { return slices.Equal(r.Deciding(), want) }); !ok {
		for _, n := range r.All {
			if n != nil {
				for m := range n.View().All() {
					r.T.Logf("%s lists %s as %v at incarnation %d", n.Self().Name, m.Name, m.State, m.Incarnation)
				}
			}
		}
		r.T.Fatalf("after %q, the hosts %v take themselves for the majority, want %v", r.Steps, r.Deciding(), want)
	}
}

// WantDeciding also checks that the other running nodes report their condition.
func (r *Restarts) WantDeciding(want ...int) {
	r.T.Helper()
	time.Sleep(70 * time.Second)
	r.AwaitDeciding(0, want...)
	for i, n := range r.All {
		if n != nil && !slices.Contains(want, i) && n.View().Condition() < membership.Minority {
			r.T.Errorf("after %q, n%d is %v", r.Steps, i+1, n.View().Condition())
		}
	}
}

// Settled is the age of a cluster whose members are all in the stable view.
const Settled = time.Minute

// MustResume is Resume for a checkpoint that is known to be good.
func MustResume(t *testing.T, n *gossip.Node, checkpoint []byte) []membership.Member {
	t.Helper()
	members, err := n.Resume(checkpoint, gossip.ResumeOptions{})
	if err != nil {
		t.Fatal(err)
	}
	n.SaveCheckpoints(func(context.Context) error { return nil }) // tests take the checkpoint when a run ends
	return members
}

// RestoreRecords gives the cluster records of members that never ran.
func RestoreRecords(n *gossip.Node, records []membership.Record) {
	Joiner(n).Restore(records)
	<-Joiner(n).ShareRecords()
}

// Join starts the next hosts, which have only that seed.
func (r *Restarts) Join(seed, count int, ephemeral bool) {
	for range count {
		i := len(r.All)
		r.Note("n%d joins n%d", i+1, seed+1)
		n := r.Start(fmt.Sprint("n", i+1), HostAddr(i), ephemeral)
		r.All, r.Nodes, r.Saved = append(r.All, n), append(r.Nodes, n), append(r.Saved, SavedRun{})
		if _, err := n.Join(r.T.Context(), []string{HostAddr(seed)}); err != nil {
			r.T.Fatal(err)
		}
	}
}

// KeepDeciding fails if any other host takes itself for the majority during that time.
func (r *Restarts) KeepDeciding(span time.Duration, want ...int) {
	r.T.Helper()
	for end := time.Now().Add(span); time.Now().Before(end); time.Sleep(5 * time.Second) {
		r.AwaitDeciding(0, want...)
	}
}

func (r *Restarts) ForceOut(at int, names ...string) {
	for _, name := range names {
		if err := r.All[at].ForceLeave(r.T.Context(), name, false); err != nil {
			r.T.Fatal(err)
		}
	}
}

// Remembered returns the sorted names that a run from the host's checkpoint would rejoin through.
func (r *Restarts) Remembered(i int, opts gossip.ResumeOptions) string {
	n := r.Start("reader", "10.9.9.9:7946", false)
	defer n.Close()
	members, err := n.Resume(r.Saved[i].Checkpoint, opts)
	if err != nil {
		r.T.Fatal(err)
	}
	var names []string
	for _, m := range members {
		names = append(names, m.Name+"="+m.State.String())
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

// StopTogether has the hosts leave in this order, evenly over that time.
func (r *Restarts) StopTogether(over time.Duration, hosts ...int) {
	r.Note("stop %v within %v", hosts, over)
	var stopping sync.WaitGroup
	for _, i := range hosts {
		stopping.Go(func() { r.Leave(i) })
		time.Sleep(over / time.Duration(len(hosts)))
	}
	stopping.Wait()
}

// FailedAt returns the members that a host reports as failed or missing.
func (r *Restarts) FailedAt(i int) (names []string) {
	for _, p := range r.All[i].Problems() {
		if p.Code == "member_failed" || p.Code == "member_missing" {
			names = append(names, p.Args["member"])
		}
	}
	return names
}

// Move changes the partition without healing it in between.
func (r *Restarts) Move(side ...int) {
	r.Net.Heal()
	r.Cut(side...)
}

// NeverConfirmed fails if one of the hosts confirms a majority during that time, as it would before a release.
func (r *Restarts) NeverConfirmed(span time.Duration, hosts ...int) {
	r.T.Helper()
	for end := time.Now().Add(span); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		for _, i := range hosts {
			if r.All[i].ConfirmMajority().MayAct() {
				r.T.Fatalf("after %q, n%d has confirmed a majority", r.Steps, i+1)
			}
		}
	}
}

// ShutDown stops an agent as a signal does.
func (r *Restarts) ShutDown(i int) {
	r.All[i].AnnounceStop()
	r.Stop(i)
}

func (r *Restarts) WantStopped(want ...string) {
	r.T.Helper()
	for i, n := range r.All {
		if n == nil {
			continue
		}
		var got []string
		for _, p := range n.Problems() {
			if p.Code == "member_stopped" {
				got = append(got, p.Args["member"])
			}
		}
		if !slices.Equal(got, want) {
			r.T.Errorf("after %q, n%d reports %v as stopped, want %v", r.Steps, i+1, got, want)
		}
	}
}

// StopBesideAnInstance stops an agent whose instance of web keeps accepting connections.
func (r *Restarts) StopBesideAnInstance(i int) (closeInstance func() error) {
	if err := r.All[i].PostService(gossip.Service{Name: "web", Port: 80, State: gossip.ServicePassing}); err != nil {
		r.T.Fatal(err)
	}
	time.Sleep(time.Second)
	r.Stop(i)
	web, err := r.Net.Host(HostAddr(i)).Listen(80)
	if err != nil {
		r.T.Fatal(err)
	}
	go func() {
		for conn, err := web.Accept(); err == nil; conn, err = web.Accept() {
			conn.Close()
		}
	}()
	time.Sleep(5 * time.Minute)
	return web.Close
}

// WantServing checks the node's first complete answer.
func (r *Restarts) WantServing(n *gossip.Node, want bool) {
	r.T.Helper()
	if _, ok := r.Net.Await(time.Minute, func() bool { return !n.Services().Incomplete() }); !ok {
		r.T.Fatal("the services stay incomplete")
	}
	if serves := slices.ContainsFunc(n.Services().Of("web"), func(i gossip.Instance) bool { return i.Serving }); serves != want {
		r.T.Errorf("%s lists the stopped agent's instance: %v", n.Self().Name, serves)
	}
}
