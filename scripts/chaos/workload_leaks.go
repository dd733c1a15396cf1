//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"slices"
	"time"
)

var memoryGrowth = flag.Uint64("memory-growth", 15, "leaks workload: allowed memory growth in `percent`")

const (
	kindSpared = "spared" // no fault terminates the agent on Host
	kindUsage  = "usage"  // the metric Key of the agent on Host is Value
)

// cooldown is how long an agent may stay busy with a fault: unanswered connections last 10 s.
const cooldown = 10 * time.Second

// A few goroutines or descriptors are connections that happen to be open. One leaked per fault makes dozens.
var usageLimits = []struct {
	metric string
	limit  func(early uint64) uint64
}{
	{"go_goroutines", countLimit},
	{"process_open_fds", countLimit},
	{"process_resident_memory_bytes", memoryLimit},
	{"go_memstats_heap_alloc_bytes", memoryLimit},
}

func countLimit(early uint64) uint64  { return early + 5 }
func memoryLimit(early uint64) uint64 { return early + early**memoryGrowth/100 }

// leaksWorkload compares agents' resource use in the first and the last third of the run. It is opt-in because it
// weakens the faults: a quarter of the agents must run throughout, and every round needs a cooldown.
func leaksWorkload() *workload {
	return &workload{
		name:  "leaks",
		optIn: true,
		configure: func(c *cluster) {
			for i, h := range c.hosts {
				h.spared = i%4 == 3
				// Small buffers fill early, so that later growth is a leak.
				h.settings = append(h.settings, "journal.size=256", "events.buffer=256")
			}
		},
		start: func(c *cluster) {
			for _, h := range c.hosts {
				if h.spared {
					record(event{Kind: kindSpared, Host: h.name})
					go pollUsage(h)
				}
			}
		},
		recovered: func(_ []string, calm history) (time.Duration, error) {
			samples := calm.of(kindUsage)
			if len(samples) == 0 || samples[len(samples)-1].At < calm[0].At+cooldown+5*time.Second {
				return 0, errors.New("no metrics after the cooldown")
			}
			return samples[0].At, nil
		},
		recoveryLimit: 3 * cooldown,
		check:         checkLeaks,
	}
}

func pollUsage(h *host) {
	for range time.Tick(time.Second) {
		metrics, _ := h.api.Metrics(context.Background()) // the checker notices missing samples
		for _, u := range usageLimits {
			if value, ok := metrics[u.metric]; ok {
				record(event{Kind: kindUsage, Host: h.name, Key: u.metric, Value: uint64(value)})
			}
		}
	}
}

func checkLeaks(h history, f *findings) {
	samples := map[[2]string][]uint64{}
	for _, calm := range h.calmPeriods() {
		for _, e := range calm.of(kindUsage) {
			if key := [2]string{e.Host, e.Key}; e.At >= calm[0].At+cooldown {
				samples[key] = append(samples[key], e.Value)
			}
		}
	}
	median := func(values []uint64) uint64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
	for _, agent := range h.of(kindSpared) {
		for _, u := range usageLimits {
			values := samples[[2]string{agent.Host, u.metric}]
			third := len(values) / 3
			if third == 0 {
				f.violation("%s has too few samples of %s", agent.Host, u.metric)
				continue
			}
			early, late, report := median(values[:third]), median(values[len(values)-third:]), f.note
			if late > u.limit(early) {
				report = f.violation
			}
			report("%s: %s went from %d to %d (limit %d)", agent.Host, u.metric, early, late, u.limit(early))
		}
	}
}
