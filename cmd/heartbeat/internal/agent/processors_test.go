package agent

import (
	"testing"
	"time"
)

func TestProcessorPacer(t *testing.T) {
	var pacer processorPacer
	var used time.Duration
	now := time.Now()
	for _, phase := range []struct {
		name       string
		steps      int
		every, cpu time.Duration
		single     bool // at its end
	}{
		{"a start", 1, paceEvery, time.Second, true},
		{"a mass failure", 5, paceEvery, 200 * time.Millisecond, true},
		{"lookups from a client on the same core", 1, paceEvery, 900 * time.Millisecond, false},
		{"a gap in them", 5, paceEvery, 0, false},
		{"idle again", 15, paceEvery, 2 * time.Millisecond, true},
		{"a late step on saturated cores", 1, 10 * paceEvery, 900 * time.Millisecond, true},
	} {
		var single bool
		for range phase.steps {
			now, used = now.Add(phase.every), used+phase.cpu
			single = pacer.step(now, used)
		}
		if single != phase.single {
			t.Errorf("%s: one processor is %v", phase.name, single)
		}
	}
}
