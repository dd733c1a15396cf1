package memberlist_test

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"heartbeat/gossip/memberlist"
	"heartbeat/simulator/testtier"
)

type admission func(*memberlist.Node) bool

func (f admission) NotifyAlive(n *memberlist.Node) error {
	if !f(n) {
		return errors.New("rejected")
	}
	return nil
}

// staysOut fails unless the last node stays out for two minutes. Periodic push/pulls must be off.
func (c *cluster) staysOut() {
	c.t.Helper()
	others := c.nodes[:len(c.nodes)-1]
	contacts := func() (n int) {
		for _, p := range others {
			n += len(p.recorded("own state")) + len(p.recorded("event"))
		}
		return n
	}
	before := contacts()
	time.Sleep(2 * time.Minute)
	if n := contacts() - before; n > 0 || !count(others, len(others))() {
		c.t.Errorf("%d merges and events, members %v", n, others[0].Members())
	}
}

func TestRejectedNodeStaysOut(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]func(*cluster, *atomic.Bool){
		"after a partition": func(c *cluster, banned *atomic.Bool) {
			c.Partition(c.nodes[3].host)
			time.Sleep(2 * time.Minute)
			banned.Store(true)
			c.Heal()
		},
		"after a restart with another version": func(c *cluster, _ *atomic.Bool) {
			c.nodes[3].kill()
			time.Sleep(2 * time.Minute)
			c.configure = func(conf *memberlist.Config) { conf.DelegateProtocolMax = 1 }
			c.start("n3", 3, nil)
		},
		"when it refutes a suspicion": func(c *cluster, banned *atomic.Bool) {
			banned.Store(true)
			c.nodes[3].host.Freeze()
			c.must(time.Minute, "a suspicion", func() bool {
				return len(c.nodes[0].recorded("Suspect n3"))+len(c.nodes[0].recorded("event leave n3")) > 0
			})
			c.nodes[3].host.Resume()
			time.Sleep(time.Minute)
		},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "after a partition" {
				testtier.System(t)
			}
			simulateBoth(t, func(t *testing.T, c *cluster) {
				var banned atomic.Bool
				c.configure = func(conf *memberlist.Config) {
					if conf.PushPullInterval, conf.RetransmitMult = 0, 10; conf.Name != "n3" {
						conf.Alive = admission(func(n *memberlist.Node) bool { return n.Name != "n3" || !banned.Load() && n.DMax == 0 })
					}
				}
				c.form(4)
				fault(c, &banned)
				c.staysOut()
			})
		})
	}
}

func TestRemovedNodeStaysOut(t *testing.T) {
	t.Parallel()
	for i, tc := range []struct{ forget, restart bool }{{true, true}, {true, false}, {false, true}, {false, false}} {
		t.Run(fmt.Sprintf("%+v", tc), func(t *testing.T) {
			if i > 0 {
				testtier.System(t)
			}
			simulateBoth(t, func(t *testing.T, c *cluster) {
				c.configure = func(conf *memberlist.Config) {
					conf.PushPullInterval, conf.RetransmitMult = 0, 10
					c.options.DisableHealing = !tc.forget && conf.Name != "n2"
				}
				c.form(3)
				c.Partition(c.nodes[2].host)
				time.Sleep(2 * time.Minute)
				for _, p := range c.nodes[:2] {
					if c.arm == ours && tc.forget && (!p.ours().Forget("n2") || p.ours().Forget("n0")) {
						t.Error("Forget must accept exactly the members that are gone")
					}
				}
				if tc.restart {
					c.nodes[2].kill()
					c.nodes[2] = c.start("n2", 2, nil)
				}
				c.Heal()
				c.staysOut()
				join(t, c.nodes[2], c.nodes[0])
				c.must(time.Minute, "it returns by joining", count(c.nodes, 3))
			})
		})
	}
}

// routed is a transport that delivers only what allow accepts.
type routed struct {
	memberlist.NodeAwareTransport
	allow func(memberlist.Address) bool
}

var errNoRoute = errors.New("no route")

func (r routed) WriteTo(b []byte, addr string) (time.Time, error) {
	return r.WriteToAddress(b, memberlist.Address{Addr: addr})
}

func (r routed) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return r.DialAddressTimeout(memberlist.Address{Addr: addr}, timeout)
}

func (r routed) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	if !r.allow(to) {
		return time.Time{}, errNoRoute
	}
	return r.NodeAwareTransport.WriteToAddress(b, to)
}

func (r routed) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	if !r.allow(to) {
		return nil, errNoRoute
	}
	return r.NodeAwareTransport.DialAddressTimeout(to, timeout)
}

func routeByName(conf *memberlist.Config) {
	conf.Transport = routed{conf.Transport.(memberlist.NodeAwareTransport), func(to memberlist.Address) bool {
		var host int
		_, err := fmt.Sscanf(to.Name, "n%d", &host)
		return err == nil && to.Addr == address(host)
	}}
}

func TestTransportThatRoutesByName(t *testing.T) {
	t.Parallel()
	simulateBoth(t, func(t *testing.T, c *cluster) {
		c.configure = func(conf *memberlist.Config) {
			routeByName(conf)
			conf.Alive, conf.Label, conf.SecretKey = rejectName("other"), "app", key(1)
		}
		c.form(6)
		time.Sleep(time.Minute)
		for _, p := range c.nodes {
			equal(t, append(p.recorded("event leave"), p.recorded("Refuting")...))
		}
		c.split()
		time.Sleep(2 * time.Minute)
		c.must(0, "each side is alone", count(c.nodes, 3))
		if c.Heal(); c.arm == ours {
			c.must(time.Minute, "the partition heals", count(c.nodes, 6))
			c.must(time.Minute, "a healer counts its state exchange", func() bool {
				return slices.ContainsFunc(c.nodes, func(p *program) bool { return p.ours().Stats().Heals > 0 })
			})
		}
	})
}

func TestVersionFollowsAQuickRestart(t *testing.T) {
	t.Parallel()
	simulateBoth(t, func(t *testing.T, c *cluster) {
		version := uint8(1)
		c.configure = func(conf *memberlist.Config) { conf.DelegateProtocolMax, conf.DelegateProtocolVersion = 2, version }
		c.form(2)
		c.nodes[1].powerOff()
		version = 2
		c.start("n1", 1, c.nodes[0])
		time.Sleep(time.Minute)
		if !slices.ContainsFunc(c.nodes[0].Members(), func(n *memberlist.Node) bool { return n.DCur == 2 }) {
			t.Error("DCur is stale")
		}
		equal(t, c.nodes[0].recorded("event"), "event join n0", "event join n1")
	})
}

// The test is not parallel, because it counts allocations.
func TestMembersIsStableAndCheap(t *testing.T) {
	simulateBoth(t, func(t *testing.T, c *cluster) {
		c.form(8)
		time.Sleep(time.Microsecond) // no timer is due now; upstream shuffles between rounds of probes
		m := c.nodes[0].list
		first := m.Members()
		allocations := testing.AllocsPerRun(1000, func() {
			if next := m.Members(); !slices.Equal(first, next) {
				t.Fatalf("got %v and then %v", first, next)
			}
		})
		if allocations != 1 {
			t.Errorf("%v allocations, want 1", allocations)
		}
	})
}

// Upstream is no control here: it deadlocks.
func TestDelegatesMayCallBackWithoutTheDetector(t *testing.T) {
	t.Parallel()
	for _, fallback := range []bool{false, true} {
		simulate(t, 1, ours, func(t *testing.T, c *cluster) {
			c.options.Plain = !fallback
			c.configure = func(conf *memberlist.Config) { conf.SkipInboundLabelCheck = fallback }
			a, b := c.start("a", 0, nil), c.start("b", 1, nil)
			a.conf.Events = events(func(kind string, _ *memberlist.Node) {
				a.record("saw %s %d %d %s", kind, len(a.Members()), a.NumMembers(), a.LocalNode().Name)
			})
			join(t, a, b)
			b.kill()
			time.Sleep(time.Minute)
			equal(t, a.recorded("saw"), "saw join 2 2 a", "saw leave 1 1 a")
		})
	}
}

func TestSurvivorBehindNAT(t *testing.T) {
	t.Parallel()
	simulateBoth(t, func(t *testing.T, c *cluster) {
		c.configure = func(conf *memberlist.Config) {
			conf.Transport = routed{conf.Transport.(memberlist.NodeAwareTransport), func(to memberlist.Address) bool {
				return conf.Name != "n0" || to.Addr != address(0)
			}}
		}
		c.form(2)
		c.nodes[1].powerOff()
		c.must(9*time.Second, "the leave", count(c.nodes[:1], 1))
	})
}

func TestDeathAfterOwnLeave(t *testing.T) {
	t.Parallel()
	simulateBoth(t, func(t *testing.T, c *cluster) {
		c.form(2)
		if err := c.nodes[0].Leave(0); err != nil {
			t.Fatal(err)
		}
		c.nodes[1].powerOff()
		c.must(9*time.Second, "the leave", count(c.nodes[:1], 0))
	})
}

func TestRestartTimeout(t *testing.T) {
	t.Parallel()
	for timeout, leaves := range map[time.Duration]int{0: 1, 8 * time.Second: 0} {
		simulate(t, 1, ours, func(t *testing.T, c *cluster) {
			c.options.RestartTimeout = timeout
			c.configure = func(conf *memberlist.Config) { conf.SuspicionMult = 10 }
			c.form(4)
			c.nodes[3].kill()
			time.Sleep(6 * time.Second)
			c.start("n3", 3, c.nodes[0])
			time.Sleep(time.Minute)
			if got := c.nodes[0].recorded("event leave"); len(got) != leaves {
				t.Errorf("with %v: got %q, want %d leaves", timeout, got, leaves)
			}
		})
	}
}

// The tap sees the refutation that the delegate rejects, so nothing else explains why upstream gives the member up.
func TestRejectedNodeHasNotLeft(t *testing.T) {
	t.Parallel()
	simulateBoth(t, func(t *testing.T, c *cluster) {
		var banned atomic.Bool
		c.configure = func(conf *memberlist.Config) {
			if conf.SuspicionMult = 20; conf.Name != "n3" {
				conf.Alive = admission(func(n *memberlist.Node) bool { return n.Name != "n3" || !banned.Load() })
			}
		}
		c.form(4)
		banned.Store(true)
		c.nodes[3].host.Freeze()
		time.Sleep(8 * time.Second)
		c.nodes[3].host.Resume()
		c.must(5*time.Minute, "a leave event", func() bool { return len(c.nodes[0].recorded("event leave n3")) > 0 })
		time.Sleep(time.Second)
		if c.arm == ours {
			if d, gone := c.nodes[0].ours().Departure("n3"); !gone || d.Left {
				t.Errorf("departure %+v, %v; want a failure", d, gone)
			}
		}
	})
}
