package simulator

import (
	"bytes"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"heartbeat/simulator/oracle/trace"
	"heartbeat/simulator/testtier"
)

func TestSuspicionAgreesWithTheTrace(t *testing.T) {
	for _, nodes := range []int{5, 100} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			if nodes > 5 {
				testtier.System(t)
			}
			e := parse(t, fmt.Sprintf(`version: 1
name: off
cluster: {nodes: %d, warmup: 2s, join: {converged: true}}
network: {latency: 1ms}
duration: 15s
timeline: [{at: 1s, kill: {node: n2, machine: true}}]`, nodes))
			dir := t.TempDir()
			res, err := Run(t.Context(), e, Options{T: t, TraceDir: dir})
			if err != nil {
				t.Fatal(err)
			}
			run := res.Runs[0]
			data, err := os.ReadFile(filepath.Join(dir, TraceName(run.Seed)))
			if err != nil {
				t.Fatal(err)
			}
			times := map[string][]float64{}
			err = trace.Read(bytes.NewReader(data), func(l trace.Line) error {
				times[l.Kind] = append(times[l.Kind], l.T)
				return nil
			})
			if err != nil {
				t.Fatal(err)
			}
			want := times["suspected"][nodes-2] - times["suspected"][0]
			if got := run.Dissemination.Times; len(got) != 1 || math.Abs(float64(got[0])-want) > 1e-6 {
				t.Errorf("%d nodes know after %v, want %v", nodes, got, want)
			}
			var story strings.Builder
			if _, err := trace.Tell(&story, bytes.NewReader(data), "n2"); err != nil {
				t.Fatal(err)
			}
			verdict := fmt.Sprintf("all %d see it failed by %.2fs", nodes-1, times["failed"][nodes-2])
			for _, want := range []string{run.Suspicion.String(), "1.00s  n2 loses power", verdict} {
				if !strings.Contains(story.String(), want) {
					t.Errorf("no %q in:\n%s", want, &story)
				}
			}
			if s := run.Suspicion; len(s.Steps) != 4 || len(s.Views)+len(s.Shares) > 4 {
				t.Errorf("the story or the picture grows with %d nodes: %+v", nodes, s)
			}
		})
	}
}
