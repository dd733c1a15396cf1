package virtual

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/simulator/internal/wait"
	"heartbeat/simulator/testtier"
)

var serviceNodes = flag.Int("service-nodes", 60, "the cluster size that TestServiceLoadDuringFaults compares with 30 nodes")

// untilServing returns how long it takes until each of the nodes lists that many healthy instances.
func untilServing(ctx context.Context, nodes []*node, want int) time.Duration {
	began := time.Now()
	for ctx.Err() == nil && slices.ContainsFunc(nodes, func(n *node) bool { return healthy(n.current()) != want }) {
		_ = wait.Sleep(ctx, 50*time.Millisecond)
	}
	return time.Since(began)
}

func healthy(at *gossip.Node) (count int) {
	for _, instances := range at.Services().All() {
		for _, i := range instances {
			if i.Serving && !i.FailOpen {
				count++
			}
		}
	}
	return count
}

// 256 instances fail, or are drained, beside a tag that changes ten times a second.
func TestBadNewsGoesFirst(t *testing.T) {
	testtier.System(t)
	const text = "version: 1\nname: test\ncluster: {nodes: 10}\nnetwork: {latency: 1ms, jitter: 500us, loss: 1%}\nduration: 50s\n"
	check := func(err error) {
		if err != nil {
			t.Error(err)
		}
	}
	for seed := range uint64(*boardSeeds) {
		withBoards(t, seed+1, text, func(ctx context.Context, p *play) {
			owner := p.nodes[0].current()
			chatter, stop := context.WithCancel(ctx)
			defer stop()
			go func() {
				for i := 0; wait.Sleep(chatter, 100*time.Millisecond) == nil; i++ {
					check(owner.PostService(gossip.Service{Name: "a", State: gossip.ServiceStarting, Tags: map[string]string{"n": fmt.Sprint(i)}}))
				}
			}()
			postAll := func(state gossip.ServiceState) {
				for i := range 256 {
					check(owner.PostService(gossip.Service{
						Name: fmt.Sprint("app-", i), Port: uint16(9000 + i), State: state, Reason: fmt.Sprint("port ", i, " is ", state),
						Tags: map[string]string{"route": fmt.Sprintf("Host(`app-%d.example.org`)", i)},
					}))
				}
			}
			expect := func(what string, serving int, limit time.Duration) {
				took := untilServing(ctx, p.nodes, serving)
				t.Logf("%s: all nodes know after %v", what, took)
				if took > limit || ctx.Err() != nil {
					t.Errorf("seed %d: %s took %v, want at most %v", seed+1, what, took, limit)
				}
			}
			_ = wait.Sleep(ctx, 10*time.Second) // the tag uses up the burst
			postAll(gossip.ServicePassing)
			expect("registration", 256, 5*time.Second)
			postAll(gossip.ServiceFailing) // right after a write, so the rate limit would hold it for 2 s
			expect("failure", 0, 1500*time.Millisecond)
			postAll(gossip.ServicePassing)
			expect("recovery", 256, 5*time.Second)
			check(owner.DrainServices(gossip.NodeDrain{Reason: "reboot"}))
			expect("drain", 0, 1500*time.Millisecond)
			check(owner.PostService(gossip.Service{Name: "later", State: gossip.ServicePassing}))
			waiting, cancel := context.WithTimeout(ctx, 3*time.Second)
			defer cancel()
			_, err := owner.AwaitBoard(waiting)
			check(err)
			for _, n := range p.nodes {
				if got := n.current().Services().Of("later"); len(got) != 1 || got[0].Serving || got[0].Reason != "reboot" {
					t.Errorf("%s sees an instance that was posted during the drain as %+v", n.name(), got)
				}
			}
			check(owner.UndrainServices())
			expect("undrain", 257, 5*time.Second)
		})
	}
}

// withWeb has a long warmup: when a large cluster starts at once, anti-entropy takes most of a minute to complete all
// lists, and that would count as time to remove a server.
func withWeb(nodes int, duration, fault string) string {
	return fmt.Sprintf("version: 1\nname: test\ncluster: {nodes: %[1]d, warmup: 70s, services: {web: n1..n%[1]d}}\n"+
		"network: {latency: 1ms, jitter: 500us}\nduration: %s\ntimeline: [{at: 10s, %s}]\n", nodes, duration, fault)
}

func killServers(nodes []*node) {
	for _, n := range nodes {
		n.servers[0].Kill()
	}
}

// Two survivors of five have too few witnesses for a quick verdict, and must not wait for one.
func TestRefusingServersLeaveTheListQuickly(t *testing.T) {
	testtier.System(t)
	var took []time.Duration
	for seed := range max(9, uint64(*boardSeeds)) {
		withBoards(t, seed+1, withWeb(5, "30s", "kill: {nodes: n3..n5}"), func(ctx context.Context, p *play) {
			_ = wait.Sleep(ctx, 10*time.Second)
			killServers(p.nodes[2:])
			took = append(took, untilServing(ctx, p.nodes[:2], 2))
		})
	}
	slices.Sort(took)
	median := took[len(took)/2]
	t.Logf("median %v, maximum %v", median, slices.Max(took))
	if median > 3*time.Second {
		t.Errorf("dead servers were listed for %v", took)
	}
}

// faultLoad is the load per surviving node and second.
type faultLoad struct{ bytes, dials, busiest float64 }

func measureLoad(ctx context.Context, nodes []*node, span time.Duration) (l faultLoad) {
	dials := make([]float64, len(nodes))
	add := func(sign float64) {
		for i, n := range nodes {
			n.mu.Lock()
			s := n.endpoint.Stats()
			n.mu.Unlock()
			l.bytes += sign * float64(s.UDPBytesOut+s.TCPBytesOut) / span.Seconds() / float64(len(nodes))
			l.dials += sign * float64(s.DialAttempts) / span.Seconds() / float64(len(nodes))
			dials[i] += sign * float64(s.DialAttempts) / span.Seconds()
		}
	}
	add(-1)
	_ = wait.Sleep(ctx, span)
	add(1)
	l.busiest = slices.Max(dials)
	return l
}

// Every node has a server, and a fault hits 40% of the nodes. Load is measured from 50 to 70 s into the fault.
func TestServiceLoadDuringFaults(t *testing.T) {
	testtier.System(t)
	for name, fault := range map[string]string{
		"split":  "for: 74s, partition: {groups: [[n%d..n%d]]}",
		"rack":   "kill: {nodes: n%d..n%d, machine: true}",
		"agents": "kill: {nodes: n%d..n%d}", // their servers run on, and one dies later
	} {
		t.Run(name, func(t *testing.T) {
			run := func(size int) (load faultLoad, removal time.Duration) {
				rest := size * 6 / 10
				withBoards(t, 1, withWeb(size, "85s", fmt.Sprintf(fault, rest+1, size)), func(ctx context.Context, p *play) {
					_ = wait.Sleep(ctx, 10*time.Second)
					running := p.nodes[:rest]
					if name != "agents" {
						removal = untilServing(ctx, running, rest)
					}
					if name == "split" {
						running = p.nodes
					}
					_ = wait.Sleep(ctx, 50*time.Second-removal)
					load = measureLoad(ctx, running, 20*time.Second)
					if name == "agents" {
						killServers(p.nodes[size-1:])
						removal = untilServing(ctx, running, size-1)
					}
				})
				t.Logf("%d nodes: %.0f bytes and %.1f connections per node and second (busiest %.1f); all lists right after %v",
					size, load.bytes, load.dials, load.busiest, removal)
				return load, removal
			}
			small, _ := run(30)
			large, removal := run(*serviceNodes)
			if large.bytes > 2*small.bytes || large.dials > 2*small.dials || large.dials > 12 {
				t.Errorf("load grows from %+v to %+v", small, large)
			}
			if removal > 15*time.Second || name == "agents" && removal > 2*time.Second {
				t.Errorf("a dead server was listed for %v", removal)
			}
		})
	}
}
