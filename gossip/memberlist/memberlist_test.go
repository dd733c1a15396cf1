package memberlist_test

import (
	"bytes"
	"errors"
	"fmt"
	"log"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	upstream "github.com/hashicorp/memberlist"

	"heartbeat/gossip/memberlist"
	"heartbeat/simulator/testtier"
)

// events calls a function for each event.
type events func(kind string, n *memberlist.Node)

func (f events) NotifyJoin(n *memberlist.Node)   { f("join", n) }
func (f events) NotifyUpdate(n *memberlist.Node) { f("update", n) }
func (f events) NotifyLeave(n *memberlist.Node)  { f("leave", n) }

func equal(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The delegate is set after Create, and calls back into the list, which deadlocks upstream.
func TestEventsAreSynchronousAndMayCallBack(t *testing.T) {
	t.Parallel()
	simulate(t, 1, ours, func(t *testing.T, c *cluster) {
		a := c.start("a", 0, nil)
		b, d := c.start("b", 1, nil), c.start("d", 2, nil)
		m := a.ours()
		a.conf.Events = events(func(kind string, n *memberlist.Node) {
			why, gone := m.Departure(n.Name)
			a.record("saw %s %s: %d at %s, gone=%v left=%v explained=%v",
				kind, n.Name, len(m.Members()), m.LocalNode().Name, gone, why.Left, why.Reason != "")
		})
		if n, err := a.Join([]string{b.host.Addr(), d.host.Addr()}); n != 2 {
			t.Fatal(n, err)
		}
		equal(t, a.recorded("saw"),
			"saw join b: 2 at a, gone=false left=false explained=false",
			"saw join d: 3 at a, gone=false left=false explained=false")
		time.Sleep(5 * time.Second)

		a.mu.Lock()
		a.meta = "2"
		a.mu.Unlock()
		if err := a.UpdateNode(0); err != nil || string(m.LocalNode().Meta) != "app2" {
			t.Errorf("UpdateNode: %v, metadata %q", err, m.LocalNode().Meta)
		}
		d.kill()
		time.Sleep(5 * time.Second)
		if err := b.Leave(0); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		equal(t, a.recorded("saw")[2:],
			"saw update a: 3 at a, gone=false left=false explained=false",
			"saw leave d: 2 at a, gone=true left=false explained=true",
			"saw leave b: 1 at a, gone=true left=true explained=true")
		if s := m.Stats(); s.Failed != 1 || s.Verdicts != 1 {
			t.Errorf("got %+v, want one failed member and one verdict", s)
		}
		m.Members()[0].Meta[0] = 'X'
		if meta := string(m.Members()[0].Meta); meta != "app2" {
			t.Errorf("a caller changed the list's metadata to %q", meta)
		}
	})
}

func TestUnreachableComesBeforeLeave(t *testing.T) {
	t.Parallel()
	simulate(t, 1, ours, func(t *testing.T, c *cluster) {
		c.form(4)
		signals := newProgram("")
		c.options.OnUnreachable = func(n *memberlist.Node, is bool) { signals.record("%s %v", n.Name, is) }
		observer := c.start("observer", 9, c.nodes[0])
		time.Sleep(10 * time.Second)
		c.nodes[3].host.Freeze()
		c.must(5*time.Second, "the signal", func() bool { return len(signals.recorded("")) > 0 })
		c.nodes[3].host.Resume()
		time.Sleep(10 * time.Second)
		equal(t, signals.recorded("n3"), "n3 true", "n3 false")
		equal(t, observer.recorded("event leave"))
	})
}

func TestHostTimeout(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name        string
		size, mult  int
		option      time.Duration
		least, most float64 // from the missed probe, and from the power loss
	}{
		{"default", 5, 4, 0, 4, 8},
		{"SuspicionMult", 5, 10, 0, 10, 14},
		{"grows with the cluster", 30, 10, 0, 14.7, 19}, // upstream: 10 s * log10(30)
		{"option", 5, 10, 3 * time.Second, 1.2, 5},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if tc.size > 5 {
				testtier.System(t)
			}
			simulate(t, 1, ours, func(t *testing.T, c *cluster) {
				c.options.HostTimeout = tc.option
				c.configure = func(conf *memberlist.Config) { conf.SuspicionMult, conf.EnableCompression = tc.mult, false }
				c.form(tc.size)
				c.nodes[0].powerOff()
				suspects := func(p *program) bool { return p.ours().Stats().Suspect > 0 }
				missed := c.seconds(func() bool { return slices.ContainsFunc(c.nodes[1:], suspects) })
				waited := c.seconds(func() bool { return !count(c.nodes[1:], tc.size)() })
				if waited < tc.least || missed+waited > tc.most {
					t.Errorf("%s: suspected after %.2f s and left %.2f s later, want a wait of %v s and at most %v s in all",
						tc.name, missed, waited, tc.least, tc.most)
				}
			})
		})
	}
}

// A second process with the name of a running member is a conflict, however long it insists.
func TestRunningMemberKeepsItsName(t *testing.T) {
	t.Parallel()
	simulate(t, 1, ours, func(t *testing.T, c *cluster) {
		c.form(3)
		c.start("n2", 9, c.nodes[0])
		time.Sleep(time.Minute)
		equal(t, c.nodes[0].recorded("event leave"))
	})
}

type rejectName string

func (r rejectName) NotifyAlive(n *memberlist.Node) error {
	if n.Name == string(r) {
		return errors.New("rejected")
	}
	return nil
}

func TestProgramAdmitsMembers(t *testing.T) {
	t.Parallel()
	simulate(t, 1, half, func(t *testing.T, c *cluster) {
		c.configure = func(conf *memberlist.Config) { conf.Alive = rejectName("banned") }
		a := c.start("a", 0, nil)
		long := c.start(strings.Repeat("x", 200), 1, a)
		c.start("tab\there", 3, a)
		c.configure = nil
		c.start("banned", 5, a)
		time.Sleep(time.Second)
		if a.NumMembers() != 3 || len(a.recorded("event join banned")) > 0 {
			t.Fatalf("got %v", a.Members())
		}
		long.kill()
		c.must(time.Minute, "a member with an overlong name fails", count([]*program{a}, 2))
	})
}

func TestMessageToANonMember(t *testing.T) {
	t.Parallel()
	simulate(t, 1, half, func(t *testing.T, c *cluster) {
		a, b := c.start("a", 0, nil), c.start("b", 1, nil)
		if err := a.ours().SendToAddress(memberlist.Address{Addr: b.host.Addr()}, []byte(payload)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		equal(t, b.recorded("message"), "own message 3")
	})
}

func TestUnsupportedSettingFallsBack(t *testing.T) {
	t.Parallel()
	for setting, configure := range map[string]func(*memberlist.Config){
		"SkipInboundLabelCheck":  func(c *memberlist.Config) { c.SkipInboundLabelCheck = true },
		"ProbeInterval":          func(c *memberlist.Config) { c.ProbeInterval = 0 },
		"ProtocolVersion":        func(c *memberlist.Config) { c.ProtocolVersion = 1 },
		"Name":                   func(c *memberlist.Config) { c.Name += strings.Repeat("x", 200) },
		"DisableTcpPingsForNode": func(c *memberlist.Config) { c.DisableTcpPingsForNode = func(string) bool { return true } },
	} {
		simulate(t, 1, ours, func(t *testing.T, c *cluster) {
			c.configure = configure
			c.form(2)
			if lines := c.nodes[0].recorded("heartbeat's"); len(lines) != 1 || !strings.Contains(lines[0], setting) {
				t.Errorf("got %q, want one line about %s", lines, setting)
			}
		})
	}
}

func loopbackProgram(name string) *program {
	p := newProgram(name)
	p.conf.BindAddr, p.conf.BindPort = "127.0.0.1", 0
	return p
}

func TestCreateFailsLikeUpstream(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for want, configure := range map[string]func(*memberlist.Config){
		"too high":               func(c *memberlist.Config) { c.ProtocolVersion = 9 },
		"key size":               func(c *memberlist.Config) { c.SecretKey = []byte("short") },
		"both LogOutput":         func(c *memberlist.Config) { c.LogOutput = new(bytes.Buffer) },
		"address already in use": func(c *memberlist.Config) { c.BindPort = taken.Addr().(*net.TCPAddr).Port },
		`"nonsense"`:             func(c *memberlist.Config) { c.AdvertiseAddr = "nonsense" },
	} {
		p := loopbackProgram("a")
		configure(p.conf)
		if _, err := memberlist.Create(p.conf); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

// Peers compare addresses byte by byte, so a node that switches must advertise the same ones.
func TestAdvertisesWhatUpstreamDoes(t *testing.T) {
	t.Parallel()
	for _, tc := range [][2]string{{"127.0.0.1", ""}, {"0.0.0.0", ""}, {"0.0.0.0", "127.0.0.9"}, {"", "::1"}} {
		conf := memberlist.DefaultLANConfig()
		conf.BindAddr, conf.AdvertiseAddr, conf.BindPort, conf.Logger = tc[0], tc[1], 0, log.New(new(program), "", 0)
		theirConf := *conf
		theirs, theirErr := upstream.Create(&theirConf)
		m, err := memberlist.Create(conf)
		if err != nil || theirErr != nil { // this host has no private address
			if err == nil || theirErr == nil {
				t.Errorf("%q: got %v, and upstream %v", tc, err, theirErr)
			}
			continue
		}
		got, want := m.LocalNode(), theirs.LocalNode()
		if !slices.Equal(got.Addr, want.Addr) || int(got.Port) != conf.BindPort || conf.BindPort == 0 {
			t.Errorf("%q: got %#v port %d, want %#v port %d", tc, got.Addr, got.Port, want.Addr, conf.BindPort)
		}
		if err := errors.Join(m.Shutdown(), m.Shutdown(), theirs.Shutdown()); err != nil {
			t.Error(err)
		}
	}
}

// The suspicion timeout is far longer than the test, so only the closed port can explain the leave.
func TestClosedPortOnRealSockets(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux reports closed ports")
	}
	var nodes []*program
	for i := range 3 {
		p := loopbackProgram(fmt.Sprint("n", i))
		p.conf.BindAddr, p.conf.AdvertiseAddr, p.conf.SuspicionMult = "0.0.0.0", "127.0.0.1", 1000
		p.conf.Label, p.conf.SecretKey = "test", bytes.Repeat([]byte{7}, 16)
		m, err := memberlist.Create(p.conf)
		if err != nil {
			t.Fatal(err)
		}
		defer m.Shutdown()
		p.list, nodes = m, append(nodes, p)
		for _, other := range nodes[:i] {
			if _, err := m.Join([]string{other.ours().LocalNode().Address()}); err != nil {
				t.Fatal(err)
			}
		}
	}
	await := func(what string, condition func() bool) {
		for deadline := time.Now().Add(time.Minute); !condition(); time.Sleep(10 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("not within a minute: %s", what)
			}
		}
	}
	await("the cluster forms", count(nodes, 3))
	large := append([]byte(payload), make([]byte, 10<<20)...)
	if err := nodes[0].SendReliable(nodes[1].ours().LocalNode(), large); err != nil {
		t.Fatal(err)
	}
	await("a message of 10 MiB arrives", func() bool { return len(nodes[1].recorded(fmt.Sprint("message ", len(large)))) > 0 })
	_ = nodes[2].Shutdown()
	await("the leave", count(nodes[:2], 2))
}

// Programs without a Delegate set their metadata through the result of LocalNode.
func TestMetadataAssignedToLocalNode(t *testing.T) {
	t.Parallel()
	for _, a := range []arm{plain, ours} {
		simulate(t, 1, a, func(t *testing.T, c *cluster) {
			c.configure = func(conf *memberlist.Config) { conf.Delegate = nil }
			c.form(2)
			p := c.start("n2", 2, nil)
			p.LocalNode().Meta = []byte(payload)
			if _, err := p.Join([]string{address(0)}); err != nil {
				t.Fatal(err)
			}
			c.must(time.Minute, fmt.Sprint(a, " lists the metadata on all nodes"), each(append(c.nodes, p), func(p *program) bool {
				return slices.ContainsFunc(p.Members(), func(n *memberlist.Node) bool { return string(n.Meta) == payload })
			}))
		})
	}
}

// This fails only under the race detector.
func TestMembersMayBeReadDuringUpdateNode(t *testing.T) {
	t.Parallel()
	simulate(t, 1, ours, func(t *testing.T, c *cluster) {
		p := c.start("n0", 0, nil)
		var updating sync.WaitGroup
		updating.Go(func() {
			for range 100 {
				if err := p.UpdateNode(0); err != nil {
					t.Error(err)
				}
			}
		})
		for range 100 {
			if got := p.Members(); len(got) != 1 || string(got[0].Meta) != payload {
				t.Errorf("members: %v", got)
			}
		}
		updating.Wait()
	})
}
