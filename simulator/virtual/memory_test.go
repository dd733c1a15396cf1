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

	"heartbeat/simulator/engine"
	"heartbeat/simulator/scenario"
	"heartbeat/simulator/testtier"
	"heartbeat/simulator/virtual/bubble"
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
