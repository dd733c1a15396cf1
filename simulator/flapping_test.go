//go:build system

package simulator

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

// steadiness is what the nodes without a fault made of those with one.
type steadiness struct {
	held    float64 // share of the time in which they hold them failed
	mean    float64 // changes of one faulty member at one other node
	most    int
	healthy int // verdicts of theirs on each other
}

// steadinessOf reads traces in which n1 to n(faulty) of n nodes were faulty.
func steadinessOf(t *testing.T, dir string, n, faulty int, from, until time.Duration) (s steadiness) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*.jsonl"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no traces in %s: %v", dir, err)
	}
	bad := make(map[string]bool, faulty)
	for i := range faulty {
		bad[fmt.Sprint("n", i+1)] = true
	}
	pairs := float64(len(files) * faulty * (n - faulty))
	for _, name := range files {
		since, changes := map[[2]string]float64{}, map[[2]string]int{}
		f, err := os.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		lines := bufio.NewScanner(f)
		lines.Buffer(nil, 1<<20)
		for lines.Scan() {
			var e struct {
				T                       float64
				Kind, Observer, Subject string
			}
			if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
				t.Fatal(err)
			}
			if bad[e.Observer] || e.Kind != "failed" && e.Kind != "joined" || e.T < 0 {
				continue
			}
			pair := [2]string{e.Observer, e.Subject}
			switch {
			case !bad[e.Subject]:
				if e.Kind == "failed" {
					s.healthy++
				}
				continue
			case e.Kind == "failed":
				since[pair] = e.T
			default:
				if at, failed := since[pair]; failed {
					s.held += overlap(at, e.T, from, until)
					delete(since, pair)
				}
			}
			changes[pair]++
			s.mean++
			s.most = max(s.most, changes[pair])
		}
		f.Close()
		for _, at := range since {
			s.held += overlap(at, until.Seconds(), from, until)
		}
	}
	s.held /= pairs * (until - from).Seconds()
	s.mean /= pairs
	return s
}

// overlap returns for how many seconds of [from, until] something was so that was so from begin to end.
func overlap(begin, end float64, from, until time.Duration) float64 {
	return max(0, min(end, until.Seconds())-max(begin, from.Seconds()))
}

// traceFault runs a fault in a cluster of 20 for five minutes, with three seeds, and returns the traces' directory.
func traceFault(t *testing.T, fault string, set ...string) string {
	t.Helper()
	const text = "{version: 1, name: flapping, cluster: {nodes: 20}, network: {latency: 2ms, jitter: 1ms}, seeds: 1-3, " +
		"duration: 310s, timeline: [{at: 10s, for: 5m, %s}]}"
	arm, err := ParseArm("heartbeat")
	if err != nil {
		t.Fatal(err)
	}
	opts := childOptions(t)
	opts.TraceDir = t.TempDir()
	if _, err := Run(t.Context(), parse(t, fmt.Sprintf(text, fault), append(arm.Set, set...)...), opts); err != nil {
		t.Fatal(err)
	}
	return opts.TraceDir
}

// steadinessAboutOne plays a fault of n1.
func steadinessAboutOne(t *testing.T, set, fault string, from time.Duration) steadiness {
	t.Helper()
	return steadinessOf(t, traceFault(t, fault, strings.Fields(set)...), 20, 1, from, 310*time.Second)
}

// Who loses most of what it should receive hears enough to refute every accusation: without probation it is never
// failed. The verdict takes one to three minutes, so the mean needs more than three random seeds.
func TestWhoAnswersTooLittleIsHeldFailed(t *testing.T) {
	testtier.System(t)
	for _, set := range []string{"", "verdict.probation=0s"} {
		s := steadinessAboutOne(t, set+" seeds=1-12", "link: {from: all, to: n1, loss: 80%}", 130*time.Second)
		if set == "" && (s.held < 0.8 || s.mean > 2) || set != "" && s.held > 0.2 || s.healthy > 0 {
			t.Errorf("%q: held failed for %.1f%% of the time from two minutes on, with %.2f changes; %d verdicts on healthy members", set, 100*s.held, s.mean, s.healthy)
		}
	}
}

// Who is late and no more answers in the end.
func TestWhoIsLateIsNotTakenForUnreliable(t *testing.T) {
	testtier.System(t)
	traces := traceFault(t, "stall: {nodes: n1..n2, late: 500ms..2s}", "loss=2%")
	files, err := filepath.Glob(filepath.Join(traces, "*.jsonl"))
	if err != nil || len(files) != 3 {
		t.Fatalf("%d traces: %v", len(files), err)
	}
	for _, name := range files {
		b, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if n := bytes.Count(b, []byte(`"kind":"unreliable"`)); n > 0 {
			t.Errorf("%s: %d times one was taken for unreliable", filepath.Base(name), n)
		}
	}
}

// A member that is out of reach half of the time fails twice, and then stays failed while that goes on.
func TestWhoFailsAgainStaysFailed(t *testing.T) {
	testtier.System(t)
	for _, set := range []string{"", "verdict.probation=0s"} {
		s := steadinessAboutOne(t, set, "flap: {down: 20s, up: 20s}, link: {from: all, to: n1, cut: true}", 70*time.Second)
		// Only memberlist's random probes reach a member on probation. If all miss it for 10 s, it returns for one
		// cycle.
		if stays := s.held > 0.95 && s.most <= 5; stays != (set == "") || s.healthy > 0 {
			t.Errorf("%q: held failed for %.1f%% of the time from a minute on, with at most %d changes; %d verdicts on healthy members", set, 100*s.held, s.most, s.healthy)
		}
	}
}
