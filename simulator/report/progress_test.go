package report

import (
	"bytes"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/charmbracelet/x/ansi"

	"heartbeat/simulator/oracle"
)

func TestProgressInPlainLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		p := NewProgress(&out, 2, 100*time.Second, nil)
		for seed := range uint64(2) {
			p.Started(seed, 100*time.Second)
			for at := range 101 {
				time.Sleep(100 * time.Millisecond)
				p.Passed(seed, time.Duration(at)*time.Second)
			}
			run := oracle.RunResult{Seed: seed, Crashes: []oracle.Crash{{Full: 9.5 + oracle.Number(seed)}}}
			run.Verdicts.FalseHealthy.Healthy = int(seed)
			p.Finished(&run)
		}
		if err := p.Close(); err != nil {
			t.Fatal(err)
		}
		want := `24 %, about 15s left: 0 of 2 runs
50 %, about 10s left: 0 of 2 runs
74 %, about 5s left: 1 of 2 runs, 0 false positives, max detection 9.5 s
99 %, about 1s left: 1 of 2 runs, 0 false positives, max detection 9.5 s
2 of 2 runs, 1 false positive, max detection 10.5 s
`
		if got := out.String(); got != want {
			t.Errorf("got\n%swant\n%s", got, want)
		}
	})
}

func TestProgressNamesWhatWentWrong(t *testing.T) {
	var out bytes.Buffer
	p := NewProgress(&out, 2, time.Minute, nil)
	p.Finished(&oracle.RunResult{Seed: 1, BrokenOff: "why"})
	p.Finished(&oracle.RunResult{Seed: 2, Crashes: []oracle.Crash{{Undetected: 1, Full: never()}}})
	if want := "2 of 2 runs, 1 aborted, 0 false positives, crashes undetected\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

// On a terminal there is one line, which never wraps, whatever the width.
func TestProgressOnATerminal(t *testing.T) {
	for _, width := range []int{80, 40, 10} {
		synctest.Test(t, func(t *testing.T) {
			var out bytes.Buffer
			p := NewProgress(&out, 400, 100*time.Second, func() int { return width })
			var all sync.WaitGroup
			for seed := range uint64(400) {
				all.Go(func() {
					p.Started(seed, 100*time.Second)
					for at := range 100 {
						time.Sleep(time.Duration(30+10*seed) * time.Millisecond)
						p.Passed(seed, time.Duration(at)*time.Second)
					}
					p.Finished(&oracle.RunResult{Seed: seed, Crashes: []oracle.Crash{{Undetected: 1, Full: 12.345}}})
				})
			}
			all.Wait()
			if err := p.Close(); err != nil {
				t.Fatal(err)
			}
			frames := strings.Split(out.String(), "\r")
			for _, frame := range frames {
				if !strings.HasSuffix(frame, ansi.EraseLineRight) && frame != "" || ansi.StringWidth(frame) >= width || strings.Contains(frame, "\n") {
					t.Fatalf("on %d cells: %q", width, frame)
				}
			}
			if last := ansi.Strip(frames[len(frames)-1]); last != "" {
				t.Errorf("the line is still there: %q", last)
			}
			for _, want := range []string{"50 %, about ", "s left: 0 of 400 runs", "400 of 400 runs, 0 false positives, max detection 12.345 s, crashes undetected"} {
				if width == 80 && !strings.Contains(out.String(), want) {
					t.Errorf("%q is missing", want)
				}
			}
		})
	}
}

func TestALongerRunIsNotDoneEarly(t *testing.T) {
	p := NewProgress(&strings.Builder{}, 2, time.Minute, nil)
	p.Started(1, 4*time.Minute)
	p.Passed(1, 2*time.Minute)
	if got := p.left(time.Now()); !strings.HasPrefix(got, "25 %") {
		t.Errorf("halfway through the first of two runs: %s", got)
	}
}

func TestProgressShowsFormationWithoutNews(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		p := NewProgress(&out, 1, time.Minute, nil)
		p.Started(1, time.Minute)
		p.Forming(1, "412 of 1000 nodes started")
		time.Sleep(7 * time.Second)
		p.Forming(1, "warming up")
		time.Sleep(5 * time.Second)
		p.Passed(1, 30*time.Second)
		time.Sleep(4 * time.Second)
		if err := p.Close(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		want := `forming the cluster for 5s, 412 of 1000 nodes started: 0 of 1 run
forming the cluster for 10s, warming up: 0 of 1 run
50 %, about 3s left: 0 of 1 run
`
		if got := out.String(); got != want {
			t.Errorf("got\n%swant\n%s", got, want)
		}
	})
}

func TestProgressEstimatesNoTimeForUnequalRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		p := NewProgress(&out, 2, 0, nil)
		p.Finished(&oracle.RunResult{Seed: 1})
		p.Started(1, time.Minute)
		time.Sleep(quiet)
		p.Passed(1, 5*time.Second)
		if err := p.Close(); err != nil {
			t.Fatal(err)
		}
		if got, want := out.String(), "5s into a run: 1 of 2 runs, 0 false positives\n"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
