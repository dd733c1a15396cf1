package election

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"heartbeat/gossip/internal/election/lead"
	"heartbeat/simulator/testtier"
)

// cluster is a few nodes whose letters and boards reach all others at once, in virtual time.
type cluster struct {
	t     *testing.T
	dir   string
	began time.Time
	disks map[string]*memoryDisk // if not nil, used instead of files

	mu    sync.Mutex
	nodes map[string]*node             // guarded by mu
	notes map[string]map[string][]byte // guarded by mu; what stands on boards, by owner and key

	cutLinks map[[2]string]bool // guarded by mu; by sender and receiver
}

// node is one run of a member.
type node struct {
	*Manager
	cluster *cluster
	name    string
	cancel  context.CancelFunc
	ctx     context.Context
	done    sync.WaitGroup
	cut     bool         // guarded by cluster.mu; nothing reaches it, and it reaches nobody
	deaf    bool         // guarded by cluster.mu; nothing reaches it
	skew    atomic.Int64 // of its time of day
	uplink  atomic.Int64 // the delay of what it sends

	starting sync.Mutex // keeps Go from adding to done once kill waits for it
}

func newCluster(t *testing.T, names ...string) *cluster {
	c := &cluster{t: t, dir: t.TempDir(), began: time.Now(), nodes: map[string]*node{}, notes: map[string]map[string][]byte{}}
	for _, name := range names {
		c.start(name)
	}
	return c
}

func (c *cluster) Now() time.Duration { return time.Since(c.began) + time.Hour }
func (c *cluster) ID() string         { return "test" }

func (c *cluster) start(name string) *node {
	n, err := c.open(name)
	if err != nil {
		c.t.Fatal(err)
	}
	return n
}

// open starts a node, and says what it finds wrong with the voter on its disk.
func (c *cluster) open(name string) (*node, error) {
	n := &node{cluster: c, name: name}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	n.Manager = New(n, Config{Name: name, Clock: c, Random: rand.Uint64, Logger: zerolog.Nop()})
	n.wall = func() time.Time { return time.Now().Add(time.Duration(n.skew.Load())) }
	c.mu.Lock()
	c.nodes[name] = n
	c.mu.Unlock()
	if c.disks != nil {
		if c.disks[name] == nil {
			c.disks[name] = &memoryDisk{}
		}
		return n, n.Open(c.disks[name])
	}
	return n, n.Open(File(filepath.Join(c.dir, name)))
}

// kill ends a node; what it has on its disk stays.
func (c *cluster) kill(name string) {
	c.mu.Lock()
	n := c.nodes[name]
	delete(c.nodes, name)
	c.mu.Unlock()
	n.starting.Lock()
	n.cancel()
	n.starting.Unlock()
	n.done.Wait()
}

func (c *cluster) cut(name string, cut bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes[name].cut = cut
}

func (c *cluster) deafen(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes[name].deaf = true
}

func (c *cluster) end() {
	c.mu.Lock()
	names := slices.Collect(maps.Keys(c.nodes))
	c.mu.Unlock()
	for _, name := range names {
		c.kill(name)
	}
}

func (n *node) Go(f func(context.Context)) bool {
	n.starting.Lock()
	defer n.starting.Unlock()
	if n.ctx.Err() != nil {
		return false
	}
	n.done.Go(func() { f(n.ctx) })
	return true
}

func (n *node) Up() []string {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	return slices.Sorted(maps.Keys(n.cluster.nodes))
}

func (n *node) SendLetter(to string, l *lead.Letter) {
	letter := l.Encode()
	c := n.cluster
	c.mu.Lock()
	other := c.nodes[to]
	reaches := other != nil && !other.cut && !other.deaf && !n.cut && !c.cutLinks[[2]string{n.name, to}]
	c.mu.Unlock()
	if reaches {
		time.AfterFunc(time.Millisecond+time.Duration(n.uplink.Load()), func() { other.Hear(n.name, letter) })
	}
}

func (n *node) PostNotice(key string, notice []byte) error {
	c := n.cluster
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.notes[n.name] == nil {
		c.notes[n.name] = map[string][]byte{}
	}
	c.notes[n.name][key] = notice
	for _, other := range c.nodes {
		time.AfterFunc(10*time.Millisecond, other.Noticed)
	}
	return nil
}

func (n *node) Notices(f func(string, []byte)) bool {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	for owner, notes := range n.cluster.notes {
		for _, notice := range notes {
			if notice != nil {
				f(owner, notice)
			}
		}
	}
	return true
}

// next returns the next event of that state within a time.
func next(t *testing.T, w *Want, state State, within time.Duration) Event {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	for {
		ev, err := w.Next(ctx)
		if err != nil {
			t.Fatalf("%s at %s has not come to state %d within %v: %v", w.lease.Lead, w.keeper.cfg.Name, state, within, err)
		}
		if ev.State == state {
			return ev
		}
	}
}

func want(t *testing.T, n *node, name string, opts Options) *Want {
	t.Helper()
	w, err := n.Want(t.Context(), name, opts)
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func found(t *testing.T, n *node, names ...string) {
	t.Helper()
	if err := n.Arrange(t.Context(), lead.Reconfiguration{Names: names, New: true}); err != nil {
		t.Fatal(err)
	}
}

func TestAnotherTakesOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1", "n2", "n3")
		defer c.end()
		found(t, c.nodes["n1"], "n1", "n2", "n3")

		first := want(t, c.nodes["n1"], "db", Options{})
		held := next(t, first, Got, 15*time.Second)
		second := want(t, c.nodes["n2"], "db", Options{})
		if ev := next(t, second, Waiting, 5*time.Second); ev.Holder != "n1" {
			t.Errorf("n2 waits for %q (%s), want n1", ev.Holder, ev.Reason)
		}
		next(t, first, Renewed, 5*time.Second)

		killed := time.Now()
		c.kill("n1")
		taken := next(t, second, Got, 12*time.Second)
		if passed := time.Since(killed); passed < 5*time.Second || passed > 11*time.Second {
			t.Errorf("n2 has the lead %v after n1 was killed, want a lease at most", passed)
		}
		if taken.Held.Term <= held.Held.Term {
			t.Errorf("the term went from %d to %d", held.Held.Term, taken.Held.Term)
		}
	})
}

func TestHolderThatIsCutOffStopsBeforeTheNextBegins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1", "n2", "n3")
		defer c.end()
		found(t, c.nodes["n2"], "n1", "n2", "n3")
		first := want(t, c.nodes["n1"], "db", Options{})
		next(t, first, Got, 15*time.Second)
		second := want(t, c.nodes["n3"], "db", Options{})
		c.cut("n1", true)
		next(t, first, Lost, 11*time.Second)
		lost := time.Now()
		next(t, second, Got, 11*time.Second)
		if !time.Now().After(lost) {
			t.Error("n3 has the lead before n1 has lost it")
		}
		c.cut("n1", false)
		for ev := next(t, first, Waiting, 5*time.Second); ev.Holder != "n3"; {
			ev = next(t, first, Waiting, 5*time.Second)
		}
	})
}

// Whoever hears nobody would have a lead without knowing it, for as long as nobody else may take it.
func TestWhoHearsNobodyGetsNothing(t *testing.T) {
	for _, deaf := range []string{"n4", "n5"} { // the holder, and one that waits
		for i := range 10 {
			t.Run(fmt.Sprint(deaf, "/", i), func(t *testing.T) {
				if i > 0 {
					testtier.System(t)
				}
				synctest.Test(t, func(t *testing.T) {
					c := newCluster(t, "n1", "n2", "n3", "n4", "n5", "n6")
					defer c.end()
					found(t, c.nodes["n1"], "n1", "n2", "n3")
					holder := want(t, c.nodes["n4"], "db", Options{})
					next(t, holder, Got, 15*time.Second)
					if deaf == "n5" {
						next(t, want(t, c.nodes["n5"], "db", Options{}), Waiting, 5*time.Second)
					}
					other := want(t, c.nodes["n6"], "db", Options{})
					next(t, other, Waiting, 5*time.Second)
					c.deafen(deaf)
					if deaf == "n5" {
						time.Sleep(6 * time.Second)
						c.kill("n4")
					}
					began := time.Now()
					next(t, other, Got, 30*time.Second)
					if passed := time.Since(began); passed > 11*time.Second {
						t.Errorf("%s hears nobody, and n6 has the lead %v after the holder was in trouble, want a lease at most", deaf, passed)
					}
				})
			})
		}
	}
}

// Whoever is heard but hears nobody does not hold others up by renewing a lead that it does not know it has: it may be gone before it can give it back.
func TestWhoHearsNobodyRenewsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1", "n2", "n3")
		defer c.end()
		found(t, c.nodes["n1"], "n1")
		next(t, want(t, c.nodes["n2"], "db", Options{}), Got, 15*time.Second)
		other := want(t, c.nodes["n3"], "db", Options{})
		next(t, other, Waiting, 5*time.Second)
		c.deafen("n2")
		began := time.Now()
		time.Sleep(6 * time.Second)
		c.cut("n2", true)
		next(t, other, Got, 30*time.Second)
		if passed := time.Since(began); passed > 14*time.Second {
			t.Errorf("n3 has the lead %v after n2 has heard somebody last, want a lease and a third at most", passed)
		}
	})
}

func TestGivenBackAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1", "n2", "n3")
		defer c.end()
		found(t, c.nodes["n1"], "n1")
		first := want(t, c.nodes["n1"], "db", Options{})
		held := next(t, first, Got, 15*time.Second)
		second := want(t, c.nodes["n2"], "db", Options{})
		next(t, second, Waiting, 5*time.Second)
		began := time.Now()
		if err := c.nodes["n1"].Release(t.Context(), "db", held.Held.Number, ""); err != nil {
			t.Fatal(err)
		}
		next(t, second, Got, time.Second)
		if passed := time.Since(began); passed > 500*time.Millisecond {
			t.Errorf("n2 has the lead %v after n1 gave it back", passed)
		}
	})
}

// Whoever gives a lead back and wants it again at once lets those go first who wait, and waits for nobody when there are none.
func TestGivenBackAndWantedAgain(t *testing.T) {
	for _, waits := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, "n1", "n2", "n3")
			defer c.end()
			found(t, c.nodes["n1"], "n1")
			n3 := c.nodes["n3"]
			caller, gone := context.WithCancel(t.Context())
			held := next(t, want(t, n3, "db", Options{Caller: caller}), Got, 15*time.Second)
			other := c.nodes["n2"]
			if waits {
				next(t, want(t, other, "db", Options{}), Waiting, 5*time.Second)
			}
			time.Sleep(time.Second)
			gone()
			if err := n3.Release(t.Context(), "db", held.Held.Number, ""); err != nil {
				t.Fatal(err)
			}
			want(t, n3, "db", Options{})
			time.Sleep(500 * time.Millisecond)
			if other.Holds("db") != waits || n3.Holds("db") == waits {
				t.Errorf("n2 waits: %v; it has the lead: %v, n3 has it again: %v", waits, other.Holds("db"), n3.Holds("db"))
			}
		})
	}
}

func TestMoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1", "n2", "n3")
		defer c.end()
		found(t, c.nodes["n1"], "n1", "n2", "n3")
		first := want(t, c.nodes["n1"], "db", Options{})
		next(t, first, Got, 15*time.Second)
		go func() { // as lead run does
			ev := next(t, first, Asked, 15*time.Second)
			if err := c.nodes["n1"].Release(t.Context(), "db", ev.Held.Number, ev.To); err != nil {
				t.Error(err)
			}
		}()
		for _, name := range []string{"n2", "n3"} {
			next(t, want(t, c.nodes[name], "db", Options{}), Waiting, 5*time.Second)
		}
		if _, err := c.nodes["n2"].Move(t.Context(), "db", "n4"); err == nil {
			t.Error("the lead was moved to a node that does not wait for it")
		}
		a, err := c.nodes["n2"].Move(t.Context(), "db", "n3")
		if err != nil || a.Row.Node != "n3" {
			t.Errorf("moved to %q, %v; want n3", a.Row.Node, err)
		}
		first.End()
		want(t, c.nodes["n1"], "db", Options{})
		time.Sleep(time.Second)
		if _, err := c.nodes["n2"].Move(t.Context(), "db", "n1"); err == nil || !strings.Contains(err.Error(), "half a lease") {
			t.Errorf("moving the lead straight back: %v", err)
		}
		time.Sleep(lead.DefaultLease / 2)
		if a, _ := c.nodes["n2"].find(t.Context(), "db"); !slices.Contains(a.Waiting, "n1") {
			t.Errorf("after half a lease, the candidates are %v", a.Waiting)
		}
	})
}

func TestVoterOfANodeThatHasEndedStaysClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1")
		defer c.end()
		n := c.nodes["n1"]
		found(t, n, "n1")
		c.kill("n1")
		if err := n.Open(File(filepath.Join(c.dir, "n1"))); !errors.Is(err, ErrEnded) || n.bench.disk.(*file).store != nil {
			t.Errorf("got %v; its file is open: %v", err, n.bench.disk.(*file).store != nil)
		}
		c.start("n1")
	})
}

func TestVotersComeAndGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1", "n2", "n3", "n4", "n5")
		defer c.end()
		n5 := c.nodes["n5"]
		if err := n5.Arrange(t.Context(), lead.Reconfiguration{Names: []string{"n1", "n2", "n3"}}); err == nil {
			t.Error("voters were changed before there were any")
		}
		found(t, n5, "n1", "n2", "n3")
		if err := n5.Arrange(t.Context(), lead.Reconfiguration{Names: []string{"n1", "n4", "n5"}, New: true}); err == nil {
			t.Error("a second group was founded beside the first")
		}
		w := want(t, n5, "db", Options{})
		next(t, w, Got, 15*time.Second)

		c.kill("n2") // for good
		for _, names := range [][]string{{"n1", "n3", "n4"}, {"n4"}, {"n3", "n4", "n5"}} {
			if err := n5.Arrange(t.Context(), lead.Reconfiguration{Names: names}); err != nil {
				t.Fatalf("change to %v: %v", names, err)
			}
			list := n5.List(t.Context())
			var got []string
			for _, m := range list.Voters.Members {
				got = append(got, m.Name)
			}
			slices.Sort(got)
			if !slices.Equal(got, names) || !list.Decided {
				t.Errorf("the voters are %v (decided %t), want %v", got, list.Decided, names)
			}
		}
		c.kill("n3")
		c.kill("n4")
		next(t, w, Lost, 11*time.Second)
		if err := n5.Arrange(t.Context(), lead.Reconfiguration{Names: []string{"n1"}, New: true}); err == nil {
			t.Error("a new group was founded though the voters of the old one may still run")
		}
		if err := n5.Arrange(t.Context(), lead.Reconfiguration{Names: []string{"n1"}, New: true, Gone: []string{"n3", "n4"}}); err != nil {
			t.Fatal(err)
		}
		next(t, w, Got, 15*time.Second)
	})
}

func TestVoterGoesOnAfterARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1", "n2")
		defer c.end()
		found(t, c.nodes["n1"], "n1")
		w := want(t, c.nodes["n2"], "db", Options{})
		next(t, w, Got, 15*time.Second)
		c.kill("n1")
		c.start("n1")
		before := next(t, w, Renewed, 8*time.Second)

		// The agent of the holder starts again, and its caller shows what it had.
		c.kill("n2")
		again := want(t, c.start("n2"), "db", Options{Resume: before.Held})
		ev := next(t, again, Renewed, 5*time.Second)
		if ev.Held.Term != before.Held.Term || ev.Held.Number != before.Held.Number {
			t.Errorf("it goes on with %+v, want %+v", ev.Held, before.Held)
		}
	})
}

// A voter's disk that comes to a member of another name, because the machine was renamed or copied, is no second one of that voter: it is told, and a new one takes its place.
func TestDiskOfAVoterUnderAnotherName(t *testing.T) {
	for _, renamed := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, "n1", "n2", "n3")
			defer c.end()
			found(t, c.nodes["n1"], "n1", "n2", "n3")
			time.Sleep(time.Second)
			if renamed {
				c.kill("n2")
			}
			disk, err := os.ReadFile(filepath.Join(c.dir, "n2"))
			if err == nil {
				err = os.WriteFile(filepath.Join(c.dir, "n4"), disk, 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
			n4, err := c.open("n4")
			if err == nil || !strings.Contains(err.Error(), "heartbeat lead voters n1 n3 n4") {
				t.Errorf("opening the voter of n2 as n4: %v", err)
			}
			names := []string{"n1", "n3", "n4"}
			if err := n4.Arrange(t.Context(), lead.Reconfiguration{Names: names}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			list := n4.List(t.Context())
			var voters []string
			for _, m := range list.Voters.Members {
				voters = append(voters, m.Name)
			}
			slices.Sort(voters)
			if !slices.Equal(voters, names) || len(list.Told) != len(names) {
				t.Errorf("%v vote, and %d of them answer; want %v", voters, len(list.Told), names)
			}
		})
	}
}

// A voter that does not know any more what it has promised says so, and a new one takes its place as soon as somebody names the voters again.
func TestVoterThatHasForgotten(t *testing.T) {
	for _, damaged := range []bool{true, false} {
		t.Run(fmt.Sprint("damaged ", damaged), func(t *testing.T) {
			if !damaged {
				testtier.System(t)
			}
			synctest.Test(t, func(t *testing.T) {
				names := []string{"n1", "n2", "n3"}
				c := newCluster(t, names...)
				defer c.end()
				found(t, c.nodes["n1"], names...)
				next(t, want(t, c.nodes["n1"], "db", Options{}), Got, 15*time.Second)
				time.Sleep(time.Second)
				told := c.nodes["n1"].List(t.Context()).Told
				victim := names[slices.IndexFunc(names, func(name string) bool { return name != "n1" && !told[name].Leads })]
				disk := filepath.Join(c.dir, victim)
				backup, err := os.ReadFile(disk)
				if err != nil {
					t.Fatal(err)
				}
				time.Sleep(30 * time.Second)
				c.kill(victim)
				if damaged {
					backup = append([]byte("hbvoter1"), make([]byte, 100)...)
				}
				if err := os.WriteFile(disk, backup, 0o600); err != nil {
					t.Fatal(err)
				}
				if _, err := c.open(victim); (err != nil) != damaged {
					t.Errorf("opening the voter: %v", err)
				}
				time.Sleep(time.Minute)
				if s := c.nodes["n1"].List(t.Context()).Told[victim]; !strings.Contains(s.Trouble, "run") || !strings.Contains(s.Trouble, "heartbeat lead voters") {
					t.Errorf("%s tells %+v, want what to do", victim, s)
				}
				if err := c.nodes["n1"].Arrange(t.Context(), lead.Reconfiguration{Names: names}); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Minute)
				if s := c.nodes["n1"].List(t.Context()).Told[victim]; !s.Led || s.ID == told[victim].ID || len(s.Members) != 3 {
					t.Errorf("%s tells %+v, want a new voter among three", victim, s)
				}
			})
		})
	}
}

// Whoever changes voters of whom none answers learns which those are, and what to do when they are gone for good.
func TestChangeWithoutAnyVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1", "n2")
		defer c.end()
		found(t, c.nodes["n1"], "n1")
		time.Sleep(time.Second)
		c.kill("n1")
		err := c.nodes["n2"].Arrange(t.Context(), lead.Reconfiguration{Names: []string{"n2"}})
		if err == nil || !strings.Contains(err.Error(), "heartbeat lead voters n2 --new --gone n1") {
			t.Errorf("a change without any voter: %v", err)
		}
	})
}

func TestIdleVoterRestoresItsRemovedFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1")
		defer c.end()
		found(t, c.nodes["n1"], "n1")
		time.Sleep(time.Minute)
		if err := os.Remove(filepath.Join(c.dir, "n1")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(15 * time.Second)
		c.kill("n1")
		next(t, want(t, c.start("n1"), "db", Options{}), Got, time.Minute)
	})
}
