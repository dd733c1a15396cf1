package agent

import (
	"context"
	"os"
	"time"
)

// PaceRuntime adapts Go's collector and number of processors to the agent's load, until ctx ends. It affects the whole
// process, and leaves alone what the user has configured.
func PaceRuntime(ctx context.Context) {
	pacesHeap := os.Getenv("GOGC") == "" && os.Getenv("GOMEMLIMIT") == ""
	pacesProcessors := os.Getenv("GOMAXPROCS") == ""
	var heap collector
	var processors processorPacer
	wasSingle := false
	for ticks := time.Tick(paceEvery); pacesHeap || pacesProcessors; {
		now := time.Now()
		if pacesHeap {
			heap.pace(now)
		}
		if single := pacesProcessors && processors.step(now, cpuTime()); single != wasSingle {
			wasSingle = single
			useProcessors(single)
		}
		select {
		case <-ctx.Done():
			return
		case <-ticks:
		}
	}
}
