package report

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/charmbracelet/x/ansi"

	"heartbeat/simulator/oracle"
)

// The least time between two lines of progress, and between two changes of the
// line on a terminal.
const (
	quiet  = 5 * time.Second
	redraw = 100 * time.Millisecond
)

// repeatEvery is how often a Progress without news checks whether a line is due.
const repeatEvery = time.Second

// Progress tells how runs go while they go: by one line that changes on a
// terminal, otherwise by a line now and then. One step of a large run can take minutes, so a timer repeats the line
// until the runs have finished or Close is called. It is safe for concurrent use.
type Progress struct {
	mu    sync.Mutex
	out   io.Writer
	width func() int // of the terminal, in cells; nil when out is none
	began time.Time  // guarded by mu; when time first passed in a run: before that, real nodes start and join
	last  time.Time  // guarded by mu; of the last line

	created time.Time
	repeat  *time.Timer       // guarded by mu; nil unless the line is to be repeated
	forming map[uint64]string // guarded by mu; the stages of the runs that are before time 0

	runs  int
	end   time.Duration            // of a run
	under map[uint64]time.Duration // guarded by mu; how far the runs under way are
	ends  map[uint64]time.Duration // guarded by mu; their lengths, which can differ from end
	sum   tally                    // guarded by mu
}

// tally is what the finished runs came to.
type tally struct {
	done, brokenOff, falseAlarms int
	slowest                      oracle.Number // full detection; 0 without a crash
	undetected                   bool
}

// NewProgress begins to tell about runs, each of which lasts until end in its
// own time, virtual or real. width is how wide the terminal is at the moment; it
// is nil when out is none. An end of 0 is for runs of very different cost, from which no time left can be estimated.
func NewProgress(out io.Writer, runs int, end time.Duration, width func() int) *Progress {
	return &Progress{
		out: out, width: width, last: time.Now(), runs: runs, end: end,
		created: time.Now(), forming: map[uint64]string{},
		under: map[uint64]time.Duration{}, ends: map[uint64]time.Duration{},
	}
}

// Started tells that a seed's run begins.
func (p *Progress) Started(seed uint64, end time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.under[seed] = 0
	p.ends[seed] = end
	p.show()
}

// Forming reports the stage of a run whose cluster is still forming.
func (p *Progress) Forming(seed uint64, stage string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.forming[seed] = stage
	p.show()
	p.keepShowing()
}

// Passed tells how far a run is, in time since time 0.
func (p *Progress) Passed(seed uint64, at time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if at > 0 && p.began.IsZero() {
		p.began = time.Now()
	}
	delete(p.forming, seed)
	p.under[seed] = max(at, p.under[seed])
	p.show()
	p.keepShowing()
}

// keepShowing calls show periodically while runs are under way without news.
func (p *Progress) keepShowing() {
	p.stopShowing()
	p.repeat = time.AfterFunc(repeatEvery, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.repeat != nil && len(p.under) > 0 {
			p.show()
			p.keepShowing()
		}
	})
}

func (p *Progress) stopShowing() {
	if p.repeat != nil {
		p.repeat.Stop()
		p.repeat = nil
	}
}

// Finished tells what a run came to.
func (p *Progress) Finished(run *oracle.RunResult) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.under, run.Seed)
	delete(p.ends, run.Seed)
	delete(p.forming, run.Seed)
	p.sum.done++
	if run.BrokenOff != "" {
		p.sum.brokenOff++
	} else {
		p.sum.falseAlarms += run.Verdicts.False()
		for i := range run.Crashes {
			c := &run.Crashes[i]
			p.sum.undetected = p.sum.undetected || c.Undetected > 0
			if !c.Full.Never() {
				p.sum.slowest = max(p.sum.slowest, c.Full)
			}
		}
	}
	p.show()
}

// Close removes the line from a terminal, so that the report follows without it.
func (p *Progress) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopShowing()
	if p.width == nil {
		return nil
	}
	if _, err := io.WriteString(p.out, "\r"+ansi.EraseLineRight); err != nil {
		return fmt.Errorf("clear the progress line: %w", err)
	}
	return nil
}

// passed returns how much time of the runs is over, with each run scaled to the length end.
func (p *Progress) passed() time.Duration {
	sum := time.Duration(p.sum.done) * p.end
	for seed, at := range p.under {
		share := min(1, float64(at)/float64(cmp.Or(p.ends[seed], p.end)))
		sum += time.Duration(share * float64(p.end))
	}
	return sum
}

// figures says what has come out so far.
func (p *Progress) figures() string {
	text := fmt.Sprintf("%d of %s", p.sum.done, many(p.runs, "run"))
	if p.sum.brokenOff > 0 {
		text += fmt.Sprintf(", %d aborted", p.sum.brokenOff)
	}
	if p.sum.done == 0 {
		return text
	}
	text += ", " + many(p.sum.falseAlarms, "false positive")
	if p.sum.slowest > 0 {
		text += ", max detection " + p.sum.slowest.String()
	}
	if p.sum.undetected {
		text += ", crashes undetected"
	}
	return text
}

// formation describes the first run's stage while no run under way has reached time 0.
func (p *Progress) formation(now time.Time) string {
	if len(p.forming) == 0 {
		return ""
	}
	stage := p.forming[slices.Min(slices.Collect(maps.Keys(p.forming)))]
	if p.began.IsZero() {
		return fmt.Sprintf("forming the cluster for %s, %s: ", now.Sub(p.created).Round(time.Second), stage)
	}
	if len(p.forming) < len(p.under) {
		return ""
	}
	return fmt.Sprintf("forming the cluster, %s; ", stage)
}

// left says how far all runs are and, once that can be told, how much longer they
// will take if they go on as before; empty at the beginning and at the end.
func (p *Progress) left(now time.Time) string {
	if p.began.IsZero() || p.sum.done == p.runs {
		return ""
	}
	if p.end == 0 {
		var furthest time.Duration
		for _, at := range p.under {
			furthest = max(furthest, at)
		}
		return fmt.Sprintf("%s into a run: ", furthest.Round(time.Second))
	}
	passed, total, real := p.passed(), time.Duration(p.runs)*p.end, now.Sub(p.began)
	text := fmt.Sprintf("%.0f %%", 100*float64(passed)/float64(total))
	if real >= time.Second {
		left := time.Duration(float64(real) * float64(total-passed) / float64(passed))
		text += fmt.Sprintf(", about %s left", max(left, time.Second).Round(time.Second))
	}
	return text + ": "
}

// Status shows a line of the caller's, for work whose number of runs is not known in advance.
func (p *Progress) Status(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.write(func(time.Time) string { return clean(text) })
}

func (p *Progress) show() {
	p.write(func(now time.Time) string { return p.formation(now) + p.left(now) + p.figures() })
}

// write writes a line when one is due. Progress that cannot be written is no reason
// to stop the runs.
func (p *Progress) write(line func(now time.Time) string) {
	now, pause := time.Now(), quiet
	if p.width != nil {
		pause = redraw
	}
	if p.sum.done < p.runs && now.Sub(p.last) < pause {
		return
	}
	p.last = now
	text := line(now)
	if p.width == nil {
		_, _ = fmt.Fprintln(p.out, text)
		return
	}
	// A line that reached the last cell might wrap, and then no later one could take its place.
	_, _ = io.WriteString(p.out, "\r"+ansi.Truncate(text, p.width()-1, "…")+ansi.EraseLineRight)
}
