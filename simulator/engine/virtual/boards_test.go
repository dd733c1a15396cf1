package virtual

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/membership"
	"heartbeat/simulator/engine"
	"heartbeat/simulator/engine/virtual/bubble"
	"heartbeat/simulator/internal/wait"
	"heartbeat/simulator/scenario"
	"heartbeat/simulator/testtier"
)

var boardSeeds = flag.Int("board-seeds", 1, "how many seeds of each scenario the tests of boards play")

// withBoards plays a scenario while alongside runs, which gets the nodes when the cluster stands. Its context ends before the run does.
func withBoards(t *testing.T, seed uint64, text string, alongside func(ctx context.Context, p *play)) *notes {
	t.Helper()
	sc, err := scenario.Parse("test.yaml", []byte(text), scenario.Options{})
	if err != nil {
		t.Fatal(err)
	}
	n := &notes{t: t, changes: make(map[string]int), accused: make(map[string]int), load: make([]engine.Load, sc.Cluster.Nodes)}
	err = bubble.Run(t, func(ctx context.Context) error {
		rec := &beginning{notes: n, begun: make(chan struct{})}
		p, err := newPlay(sc, seed, rec)
		if err != nil {
			return err
		}
		var running sync.WaitGroup
		defer running.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		running.Go(func() {
			select {
			case <-rec.begun:
			case <-ctx.Done():
				return
			}
			during, end := context.WithTimeout(ctx, p.plan.End-time.Millisecond)
			defer end()
			alongside(during, p)
		})
		return p.run(ctx, sc.Cluster)
	})
	if err != nil {
		t.Fatalf("seed %d: %v", seed, err)
	}
	return n
}

// beginning tells when time 0 has come.
type beginning struct {
	*notes
	begun chan struct{}
}

func (b *beginning) Begin(p *scenario.Plan, s engine.Start) error {
	defer close(b.begun)
	return b.notes.Begin(p, s)
}

// posted returns what a node has of a member's services.
func posted(at *gossip.Node, owner string) string {
	var bodies []string
	for _, s := range at.Boards().Of(owner) {
		if s.Kind == gossip.SlotService {
			if s.Old {
				bodies = append(bodies, "(old)")
			}
			bodies = append(bodies, string(s.Body))
		}
	}
	return fmt.Sprint(bodies)
}

// A change reaches the last of 100 nodes in about a second, though one packet in a hundred is lost, and costs each node at most 1 kB.
func TestChangeOfABoardReachesAll(t *testing.T) {
	testtier.System(t)
	const nodes, changes = 100, 120 // gossip misses a node in 6% of them; a small sample can reach a fifth by chance
	text := fmt.Sprintf("version: 1\nname: test\ncluster: {nodes: %d, warmup: 20s}\nnetwork: {latency: 1ms, jitter: 500us, loss: 1%%}\nduration: %ds\n", nodes, 2*changes+20)
	var last []time.Duration
	missed := 0
	with := withBoards(t, 1, text, func(ctx context.Context, p *play) {
		body := make([]byte, 100)
		_ = p.nodes[0].current().Post("web", gossip.SlotService, body) // the first brings slot 0 along, and has everybody keep boards
		_ = wait.Sleep(ctx, 15*time.Second)
		for i := range changes {
			body[0] = byte(i + 1)
			began := time.Now()
			_ = p.nodes[0].current().Post("web", gossip.SlotService, body)
			var took time.Duration
			for _, n := range p.nodes[1:] {
				for posted(n.current(), "n1") != fmt.Sprint([]string{string(body)}) && time.Since(began) < 1900*time.Millisecond {
					_ = wait.Sleep(ctx, 10*time.Millisecond)
				}
				took = time.Since(began)
			}
			if took >= 1900*time.Millisecond {
				missed++
			}
			last = append(last, took)
			_ = wait.Sleep(ctx, 2*time.Second-time.Since(began))
		}
	})
	without := withBoards(t, 1, text, func(context.Context, *play) {})
	slices.Sort(last)
	if median := last[len(last)/2]; median > 1200*time.Millisecond || missed > changes/5 {
		t.Errorf("the last node had a change after %v (median of %d), and %d came by repair alone", median, changes, missed)
	}
	cost := (sent(with) - sent(without)) / (changes + 1)
	if cost > 1000 {
		t.Errorf("a change costs each node %.0f bytes", cost)
	}
	t.Logf("the last node has it after %v (median; %v at most), %d of %d by repair; %.0f bytes at each node", last[len(last)/2], last[len(last)-1], missed, changes, cost)
}

// sent is how many bytes a node has sent.
func sent(n *notes) (bytes float64) {
	for _, l := range n.load {
		bytes += float64(l.UDPBytesOut+l.TCPBytesOut) / float64(len(n.load))
	}
	return bytes
}

// While nothing changes, boards cost a cluster that has some next to nothing.
func TestBoardsAtRest(t *testing.T) {
	testtier.System(t)
	const text = "version: 1\nname: test\ncluster: {nodes: 10}\nduration: 10m\n"
	rest := func(post func(*gossip.Node)) (bytes uint64) {
		withBoards(t, 1, text, func(ctx context.Context, p *play) {
			for _, n := range p.nodes {
				post(n.current())
			}
			_ = wait.Sleep(ctx, time.Minute)
			for _, n := range p.nodes {
				bytes -= n.load().UDPBytesOut + n.load().TCPBytesOut
			}
			_ = wait.Sleep(ctx, 8*time.Minute)
			for _, n := range p.nodes {
				bytes += n.load().UDPBytesOut + n.load().TCPBytesOut
			}
		})
		return bytes
	}
	with := rest(func(n *gossip.Node) { _ = n.Post("web", gossip.SlotService, make([]byte, 100)) })
	without := rest(func(*gossip.Node) {})
	if more := float64(with) / float64(without); more > 1.02 || more < 1.001 {
		t.Errorf("10 nodes have sent %d bytes with boards and %d without", with, without)
	}
	t.Logf("%d bytes with boards, %d without", with, without)
}

// What one side of a partition has posted reaches the other within seconds once the members have found each other again.
func TestBoardsAfterAPartition(t *testing.T) {
	testtier.System(t)
	t.Run("quiet", func(t *testing.T) { testBoardsAfterAPartition(t, false) })
	t.Run("busy", func(t *testing.T) { testBoardsAfterAPartition(t, true) })
}

func testBoardsAfterAPartition(t *testing.T, busy bool) {
	const nodes = 20
	text := fmt.Sprintf("version: 1\nname: test\ncluster: {nodes: %d}\nnetwork: {latency: 1ms, jitter: 500us}\ntimeline:\n  - {at: 10s, for: 1m, partition: {shape: halves}}\nduration: 2m\n", nodes)
	var took []time.Duration
	for seed := range max(5, uint64(*boardSeeds)) {
		withBoards(t, seed+1, text, func(ctx context.Context, p *play) {
			all := func(right func(at *gossip.Node) bool) time.Time {
				for ctx.Err() == nil && slices.ContainsFunc(p.nodes, func(n *node) bool { return !right(n.current()) }) {
					if busy { // one change per second
						_ = p.nodes[0].current().Post("busy", gossip.SlotService, fmt.Append(nil, time.Now().Unix()))
					}
					_ = wait.Sleep(ctx, 50*time.Millisecond)
				}
				return time.Now()
			}
			_ = wait.Sleep(ctx, 40*time.Second)
			for _, n := range p.nodes {
				_ = n.current().Post("web", gossip.SlotService, []byte("posted while apart"))
			}
			_ = wait.Sleep(ctx, 20*time.Second)
			together := all(func(at *gossip.Node) bool { return at.View().Count(membership.Alive) == nodes })
			took = append(took, all(func(at *gossip.Node) bool {
				return !slices.ContainsFunc(p.nodes, func(owner *node) bool {
					body := posted(at, owner.name())
					if busy && owner == p.nodes[0] {
						return !strings.HasPrefix(body, "[posted while apart")
					}
					return body != "[posted while apart]"
				})
			}).Sub(together))
		})
	}
	slices.Sort(took)
	if took[len(took)/2] > 8*time.Second {
		t.Errorf("boards were repaired after %v", took)
	}
	t.Logf("boards were repaired after %v", took)
}

// Whatever happens to the nodes meanwhile, in the end each has what the others have posted last.
func TestBoardsAreRepaired(t *testing.T) {
	testtier.System(t)
	for _, name := range []string{"churn", "halves", "rolling-restart"} {
		t.Run(name, func(t *testing.T) {
			text, err := os.ReadFile("../../scenario/builtin/" + name + ".yaml")
			if err != nil {
				t.Fatal(err)
			}
			right, wrong := 0, 0
			for seed := range *boardSeeds {
				withBoards(t, uint64(seed+1), string(text), func(ctx context.Context, p *play) {
					r, w := postAlong(ctx, t, p, uint64(seed+1))
					right, wrong = right+r, wrong+w
				})
			}
			if right == 0 {
				t.Error("nobody has a board of anybody")
			}
			t.Logf("%d boards right and %d wrong in %d seeds", right, wrong, *boardSeeds)
		})
	}
}

// postAlong has nodes post, and returns how many boards with something on them are right 20 s after the last change, and how many are wrong.
func postAlong(ctx context.Context, t *testing.T, p *play, seed uint64) (right, wrong int) {
	r := rand.New(rand.NewPCG(seed, 1))
	end, _ := ctx.Deadline()
	for i := 0; time.Until(end) > 20*time.Second; i++ {
		if n := p.nodes[r.IntN(len(p.nodes))].current(); n != nil {
			key := fmt.Sprint("s", r.IntN(5))
			if r.IntN(5) == 0 {
				_ = n.Clear(key)
			} else {
				_ = n.Post(key, gossip.SlotService, fmt.Appendf(nil, "%s-%d", key, i))
			}
		}
		_ = wait.Sleep(ctx, time.Duration(r.IntN(4000))*time.Millisecond)
	}
	_ = wait.Sleep(ctx, time.Until(end)-100*time.Millisecond)
	for _, observer := range p.nodes {
		at := observer.current()
		if at == nil {
			continue
		}
		for _, owner := range p.nodes {
			of := owner.current()
			if m, _ := at.View().Member(owner.name()); of == nil || m.State != membership.Alive {
				continue
			}
			if got, want := posted(at, owner.name()), posted(of, owner.name()); got != want {
				wrong++
				t.Errorf("seed %d: %s has %s of %s, not %s", seed, observer.name(), got, owner.name(), want)
			} else if want != "[]" {
				right++
			}
		}
	}
	return right, wrong
}
