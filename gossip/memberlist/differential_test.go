package memberlist_test

import (
	"bytes"
	"flag"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip/memberlist"
	"heartbeat/simulator/gossiptest"
	"heartbeat/simulator/testtier"
)

var histories = flag.Uint64("histories", 6, "how many seeds TestDifferential and TestDifferentialOnSockets run")

// listed maps the channels that may differ during a fault to the guide's words for that difference.
var listed = map[string]string{
	"events": "| A host is silent |",
	"joins":  "**Healing is a join.**",
	"merges": "**Healing is a join.**",
	"log":    "**The log is upstream's.**",
}

func TestGuideListsTheDifferences(t *testing.T) {
	guide, err := os.ReadFile("../../docs/go/memberlist.md")
	for channel, words := range listed {
		if !bytes.Contains(guide, []byte(words)) {
			t.Errorf("%s may differ, but the guide lacks %q; error %v", channel, words, err)
		}
	}
}

// TestDifferential runs the same seeded settings, calls and faults on both libraries, and compares what each program
// has observed after each step.
func TestDifferential(t *testing.T) {
	differential(t, func(t *testing.T, h *history) {
		if h.seed > 0 {
			testtier.System(t)
		}
		gossiptest.Run(t, h.seed, func(t *testing.T, n *gossiptest.Network) { h.run(t, n) })
	})
}

// TestDifferentialOnSockets uses each library's default transport. Its only faults are crashes. A busy machine can
// pause a node at any time, so the listed channels are not compared.
func TestDifferentialOnSockets(t *testing.T) {
	testtier.System(t)
	differential(t, func(t *testing.T, h *history) { h.run(t, nil) })
}

func differential(t *testing.T, run func(*testing.T, *history)) {
	t.Parallel()
	for seed := range *histories {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			theirs, our := &history{arm: plain, seed: seed}, &history{arm: ours, seed: seed}
			run(t, theirs)
			run(t, our)
			for i, want := range theirs.lines {
				if got := our.lines[min(i, len(our.lines)-1)]; got != want {
					t.Fatalf("upstream: %s\nours:     %s\nsteps: %q\nrepeat with: go test ./gossip/memberlist -run '%s$' -histories %d",
						want, got, our.steps, strings.Replace(t.Name(), "/", "$/^", 1), seed+1)
				}
			}
		})
	}
}

// history is one library's run of a seed.
type history struct {
	arm  arm
	seed uint64

	t     *testing.T
	net   *gossiptest.Network // nil on sockets
	rand  *rand.Rand
	nodes []*observer // by host; nil while it is down
	steps []string
	lines []string
}

func (h *history) print(values ...any) {
	h.lines = append(h.lines, fmt.Sprint("step ", len(h.steps), " ", h.steps[len(h.steps)-1], ": ", values))
}

var portNumber = regexp.MustCompile(`:\d+`)

func (h *history) result(err error) {
	h.print(portNumber.ReplaceAllString(fmt.Sprintf("%T %[1]v", err), ""))
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// config draws the same settings for every node of a history.
func (h *history) config(host int) *memberlist.Config {
	r := rand.New(rand.NewPCG(h.seed, 1))
	c := pick(r, memberlist.DefaultLANConfig, memberlist.DefaultLocalConfig)()
	c.Name, c.Label, c.SecretKey = fmt.Sprint("n", host), pick(r, "", "app"), pick(r, nil, key(1))
	c.EnableCompression, c.DisableTcpPings, c.RequireNodeNames = r.IntN(4) == 0, r.IntN(4) == 0, r.IntN(4) == 0
	c.ProtocolVersion, c.UDPBufferSize = pick[uint8](r, 1, 2, 2, 2, 3, 4, 5, 5), pick(r, 512, 1400, 9000)
	c.IndirectChecks, c.Alive = pick(r, 0, 1, 3), pick[memberlist.AliveDelegate](r, nil, rejectName("other"))
	c.CIDRsAllowed, _ = memberlist.ParseCIDRs(pick(r, nil, []string{"10.0.0.0/8", "127.0.0.0/8"}))
	c.DelegateProtocolMax, c.DelegateProtocolVersion = 3, uint8(h.rand.IntN(4))
	c.RetransmitMult, c.PushPullInterval = 12, 10*time.Second // otherwise gossip misses a node by chance
	if h.net == nil {
		c.BindAddr, c.BindPort, c.TCPTimeout, c.GossipToTheDeadTime = "127.0.0.1", 0, time.Minute, time.Hour
		c.ProbeInterval, c.ProbeTimeout, c.GossipInterval = 200*time.Millisecond, 100*time.Millisecond, 20*time.Millisecond
		c.SuspicionMult, c.SuspicionMaxTimeoutMult = 10, 1
		c.Label = fmt.Sprint(os.Getpid(), h.arm, h.seed) // another history may get a crashed node's port
	} else if c.Transport = h.host(host).Transport(); r.IntN(3) == 0 {
		routeByName(c)
	}
	return c
}

func (h *history) host(i int) *gossiptest.Host { return h.net.Host(address(i)) }

func (h *history) running() []*observer {
	return slices.DeleteFunc(slices.Clone(h.nodes), func(o *observer) bool { return o == nil })
}

func (h *history) start(host int, seed *observer) {
	c := h.config(host)
	o := &observer{conf: c, meta: "first", view: map[string]string{}, notes: map[string][]string{}}
	c.Delegate, c.Events, c.Merge, c.Conflict, c.Ping, c.LogOutput = o, events(o.event), o, o, o, o
	o.list, h.nodes[host] = h.arm.create(h.t, c, memberlist.Options{}), o
	if h.print(o.ProtocolVersion(), c.Keyring != nil, c.BindPort != 0, show(o.LocalNode())); seed != nil {
		join(h.t, o, seed)
	}
}

func (h *history) run(t *testing.T, n *gossiptest.Network) {
	h.t, h.net, h.rand, h.steps = t, n, rand.New(rand.NewPCG(h.seed, 2)), []string{"form"}
	h.nodes = make([]*observer, 2+h.rand.IntN(4))
	for i := range h.nodes {
		h.start(i, h.nodes[0])
	}
	h.observe("log") // a fallback is logged
	h.idle()
	for range 8 {
		up := h.running()
		h.rand.Shuffle(len(up), func(i, j int) { up[i], up[j] = up[j], up[i] })
		steps := []string{"update", "packet", "stream", "broadcast", "ping", "join", "leave", "crash"}
		if n != nil {
			steps = append(steps, "power loss", "restart", "partition", "loss", "pause")
		}
		step := pick(h.rand, steps...)
		if len(up) == 1 || len(h.nodes) < 6 && h.rand.IntN(10) == 0 {
			step = "add"
		}
		h.steps = append(h.steps, step)
		h.observe(h.take(step, up[0], up[len(up)-1])...)
	}
	h.idle()
	for _, o := range h.running() {
		h.print(o.Shutdown(), o.Shutdown())
	}
}

// idle prints what each program gets from a healthy cluster without asking. On sockets, that depends on the machine.
func (h *history) idle() {
	if h.net == nil || len(h.running()) == 1 {
		return
	}
	h.steps = append(h.steps, "idle")
	for _, o := range h.running() {
		o.locked(func() { o.routine = routine{} })
	}
	h.linger()
	impossible := func(rtt time.Duration) bool { return rtt < time.Millisecond || rtt > 3*time.Millisecond }
	for _, o := range h.running() {
		var got routine
		o.locked(func() { got = o.routine })
		h.print(o.conf.Name, "regular push/pull", got.exchanges >= 3, "regular pings", len(got.rtts) >= 10,
			"impossible round trips", slices.ContainsFunc(got.rtts, impossible), "health", o.GetHealthScore())
	}
	h.observe()
}

// broadcastResult ignores a timeout, because upstream can miss its own signal that a broadcast is complete.
func (h *history) broadcastResult(err error) {
	if err != nil && strings.HasPrefix(err.Error(), "timeout waiting for") {
		err = nil
	}
	h.result(err)
}

// take runs a step on node a, with b as its peer, and returns the listed channels that may differ as a result.
func (h *history) take(step string, a, b *observer) (excused []string) {
	host, to := slices.Index(h.nodes, a), b.LocalNode()
	switch step {
	case "add":
		h.nodes = append(h.nodes, nil)
		h.start(len(h.nodes)-1, b)
		return []string{"log"}
	case "update":
		a.locked(func() { a.meta = strings.Repeat("m", pick(h.rand, 0, 1, 300)) })
		h.broadcastResult(a.UpdateNode(time.Second))
	case "packet":
		message := make([]byte, pick(h.rand, 0, 1, 1400, 8000, 65510))
		send := pick(h.rand, a.SendBestEffort, func(n *memberlist.Node, b []byte) error { return a.SendToAddress(n.FullAddress(), b) })
		h.delivered(b, send(to, message))
	case "stream":
		h.delivered(b, a.SendReliable(to, make([]byte, pick(h.rand, 1, 1400, 200_000))))
	case "broadcast":
		message := fmt.Appendf(nil, "b%*d", h.rand.IntN(400), len(h.steps))
		a.locked(func() { a.broadcast = message })
		h.print(eventually(func() bool { return b.has(fmt.Sprint("broadcast ", crc32.ChecksumIEEE(message))) }))
		a.locked(func() { a.broadcast = nil })
	case "ping":
		h.print(eventually(func() bool {
			_, err := a.Ping(to.Name, net.UDPAddrFromAddrPort(netip.MustParseAddrPort(to.Address())))
			return err == nil
		}))
	case "join":
		n, err := a.Join([]string{pick(h.rand, "", to.Name+"/") + to.Address()})
		h.print(n)
		h.result(err)
	case "leave", "crash", "power loss":
		if step == "leave" {
			h.broadcastResult(a.Leave(5 * time.Second))
			// It still answers probes, so only its leave can remove it.
			h.print(eventually(func() bool { return b.NumMembers() < len(h.running()) }))
		} else if step == "power loss" {
			h.host(host).PowerOff()
		}
		h.result(a.Shutdown())
		h.nodes[host] = nil
		h.linger()
		return []string{"log"}
	default:
		h.disturb(step, host, b)
		return slices.Collect(maps.Keys(listed))
	}
	return nil
}

func (h *history) delivered(to *observer, err error) {
	if h.result(err); err == nil {
		h.print(eventually(func() bool { return to.has("messages") }))
	}
}

// disturb injects a fault that ends. The programs then join again, because upstream does not heal.
func (h *history) disturb(fault string, host int, seed *observer) {
	var end func()
	switch fault {
	case "restart":
		h.host(host).Kill()
		h.result(h.nodes[host].Shutdown())
		end = func() { h.start(host, seed) }
	case "partition":
		h.net.Partition(h.host(host))
		end = h.net.Heal
	case "loss":
		h.net.SetLoss(0.3)
		end = func() { h.net.SetLoss(0) }
	case "pause":
		h.host(host).Pause()
		end = h.host(host).Resume
	}
	time.Sleep(pick[time.Duration](h.rand, 0, 2, 8, 50) * time.Second)
	end()
	for range 2 {
		h.linger()
		for _, o := range h.running() {
			join(h.t, o, seed)
		}
	}
}

// linger lets the suspicions and dials of a simulated fault expire, so that they do not count toward the next step.
func (h *history) linger() {
	if h.net != nil {
		time.Sleep(45 * time.Second)
	}
}

// observe waits until the events have told each program the truth, and prints what it has seen.
func (h *history) observe(excused ...string) {
	truth := map[string]string{}
	for _, o := range h.running() {
		truth[o.conf.Name] = o.meta
	}
	if h.net == nil {
		excused = slices.Collect(maps.Keys(listed))
	} else {
		time.Sleep(5 * time.Second)
	}
	for _, o := range h.running() {
		var members []*memberlist.Node
		if !eventually(func() bool {
			members = o.Members()
			return o.sees(truth) && len(members) == len(truth) && o.NumMembers() == len(truth)
		}) {
			h.t.Errorf("%s after %q: %s lists %v, want %v", h.arm, h.steps, o.conf.Name, members, truth)
		}
		notes := o.take()
		if h.net != nil { // upstream's nodes are live, so reading them is safe only while virtual time is paused
			for _, n := range o.Members() {
				notes["members"] = append(notes["members"], show(n))
			}
			o.NumMembers() // orders those reads before upstream's next write
		}
		maps.DeleteFunc(notes, func(channel string, values []string) bool {
			slices.Sort(values)
			return slices.Contains(excused, channel) || strings.HasPrefix(channel, "broadcast") // recipients are random
		})
		h.print(o.conf.Name, notes)
	}
}
