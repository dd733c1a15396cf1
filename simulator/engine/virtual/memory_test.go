package virtual

import (
	"context"
	"flag"
	"fmt"
	"os"
	"runtime"
	"runtime/pprof"
	"testing"
	"time"
	"weak"

	"heartbeat/gossip"
	"heartbeat/simulator/engine"
	"heartbeat/simulator/engine/virtual/bubble"
	"heartbeat/simulator/scenario"
	"heartbeat/simulator/testtier"
)

var heapProfile = flag.String("heap-profile", "", "`file` to which TestMemoryPerPair writes a profile of the live heap")

// heapMeter records the live heap and the stacks at the end of a run, while all nodes still exist.
type heapMeter struct {
	*notes
	heap, stacks uint64
}

func (m *heapMeter) End(time.Duration) {
	m.heap, m.stacks = liveMemory()
	if *heapProfile == "" {
		return
	}
	f, err := os.Create(*heapProfile)
	if err == nil {
		defer f.Close()
		err = pprof.WriteHeapProfile(f)
	}
	if err != nil {
		m.t.Error(err)
	}
}

func liveMemory() (heap, stacks uint64) {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&stats)
	return stats.HeapAlloc, stats.StackInuse
}

// The figure includes the whole heap: memberlist's tables, and what a node needs in a cluster of any size.
func TestMemoryPerPair(t *testing.T) {
	testtier.System(t)
	const nodes, limit = 500, 610
	sc, err := scenario.Parse("memory.yaml", fmt.Appendf(nil, "version: 1\nname: memory\n"+
		"cluster: {nodes: %d, warmup: 2s, join: {converged: true}}\nduration: 5s\n", nodes), scenario.Options{})
	if err != nil {
		t.Fatal(err)
	}
	m := &heapMeter{notes: &notes{t: t, changes: map[string]int{}, accused: map[string]int{}, load: make([]engine.Load, nodes)}}
	heap, stacks := liveMemory()
	if err := bubble.Run(t, func(ctx context.Context) error { return playThrough(ctx, nil, sc, 1, m) }); err != nil {
		t.Fatal(err)
	}
	perPair := (m.heap - heap) / (nodes * nodes)
	t.Logf("%d bytes of heap per pair of nodes, and %d kB of stacks per node", perPair, (m.stacks-stacks)/nodes/1000)
	if perPair > limit {
		t.Errorf("%d bytes per pair of nodes; want at most %d", perPair, limit)
	}
}

// endRecorder calls a function at time 0, and one at the end of the run.
type endRecorder struct {
	*notes
	begin, end func()
}

func (r endRecorder) Begin(*scenario.Plan, engine.Start) error {
	r.begin()
	return nil
}

func (r endRecorder) End(time.Duration) { r.end() }

func TestStoppedNodesAreFreed(t *testing.T) {
	sc, err := scenario.Parse("freed.yaml", []byte(`version: 1
name: freed
cluster: {nodes: 8, warmup: 2s, join: {converged: true}}
duration: 40s
timeline:
  - {at: 1s, kill: {nodes: n1, machine: true}}
  - {at: 1s, kill: {nodes: n2}}
  - {at: 1s, leave: {nodes: n3}}
`), scenario.Options{})
	if err != nil {
		t.Fatal(err)
	}
	s, err := newSetup(sc, 1)
	if err != nil {
		t.Fatal(err)
	}
	var p *play
	var nodes []weak.Pointer[gossip.Node]
	rec := endRecorder{notes: &notes{t: t, changes: map[string]int{}, accused: map[string]int{}, load: make([]engine.Load, 8)}}
	rec.begin = func() {
		for _, n := range p.nodes {
			n.api()
			nodes = append(nodes, weak.Make(n.current()))
		}
	}
	rec.end = func() {
		liveMemory()
		for i, node := range nodes {
			if freed, stopped := node.Value() == nil, i < 3; freed != stopped {
				t.Errorf("n%d: freed is %v, stopped is %v", i+1, freed, stopped)
			}
		}
	}
	err = bubble.Run(t, func(ctx context.Context) error {
		p = s.newPlay(rec, nil)
		return p.run(ctx, sc.Cluster)
	})
	if err != nil {
		t.Fatal(err)
	}
}
