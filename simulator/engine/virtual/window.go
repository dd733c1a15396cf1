package virtual

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/scenario"
)

// Window lets people outside of the bubble look at a run while it goes on. From
// time 0 on virtual time passes at a chosen speed, and stands still until
// somebody asks a node for the first time. Each node answers its HTTP API. When
// the scenario is over the nodes go on, unobserved by the recorder, until the
// run's context ends.
//
// A window is made by NewWindow, outside of the bubble, and serves one run.
type Window struct {
	speed float64

	// tasks are carried out inside of the bubble, one after the other. The channel
	// is made outside: while the bubble waits for it, virtual time stands still.
	tasks  chan func()
	closed chan struct{} // after which no task is taken
	clock  sync.Once

	// Used by tasks alone.
	ctx context.Context
	end context.CancelFunc // of the run
	run *play
}

// NewWindow makes a window through which virtual time passes speed times as fast
// as real time, or slower if the machine does not keep up.
func NewWindow(speed float64) *Window {
	return &Window{speed: speed, tasks: make(chan func()), closed: make(chan struct{})}
}

// EndWith ends the run when ctx does, which lives outside of the bubble, as must the
// caller. The function that it returns releases ctx.
func (w *Window) EndWith(ctx context.Context) (release func() bool) {
	return context.AfterFunc(ctx, func() { w.do(func() { w.end() }) })
}

// open carries out tasks until ctx ends.
func (w *Window) open(ctx context.Context, run *play) {
	w.ctx, w.run = ctx, run
	for ctx.Err() == nil {
		select {
		case task := <-w.tasks:
			task()
		case <-ctx.Done():
		}
	}
}

// do has a task carried out, and returns false when the run is over.
func (w *Window) do(task func()) bool {
	select {
	case w.tasks <- task:
		return true
	case <-w.closed:
		return false
	}
}

// tick lets virtual time pass.
func (w *Window) tick() {
	const step = 20 * time.Millisecond
	ticker := time.NewTicker(step)
	defer ticker.Stop()
	for last := time.Now(); ; {
		<-ticker.C
		now := time.Now()
		passed := min(now.Sub(last), 5*step) // what the machine could not keep up with is not made up for
		last = now
		if !w.do(func() { time.Sleep(time.Duration(float64(passed) * w.speed)) }) {
			return
		}
	}
}

// Pane is a node as it is seen through a window.
type Pane struct {
	window *Window
	node   int
}

// Panes are those of a scenario's nodes, at most so many, evenly chosen.
func (w *Window) Panes(sc *scenario.Scenario, most int) []Pane {
	n := sc.Cluster.Nodes
	panes := make([]Pane, min(n, most))
	for i := range panes {
		panes[i] = Pane{w, i * n / len(panes)}
	}
	return panes
}

// Address is the node's name.
func (p Pane) Address() string { return scenario.NodeName(p.node) }

// errOver: nothing can be asked any more.
var errOver = errors.New("the simulation has ended")

// Get asks the node's HTTP API, and fails when the node does not run. The path is
// escaped already. The caller closes the body; ctx bounds the whole answer.
//
// Beside the routes of agents, /v1/truth tells what is really the case, also of a
// node that does not run.
func (p Pane) Get(ctx context.Context, path string, query url.Values, header http.Header) (*http.Response, error) {
	r, err := http.NewRequest(http.MethodGet, "http://localhost"+path+"?"+query.Encode(), http.NoBody)
	if err != nil {
		return nil, fmt.Errorf("cannot ask %s: %w", p.Address(), err)
	}
	r.Header = header
	p.window.clock.Do(func() { go p.window.tick() })
	a := newAnswer()
	var cancel context.CancelFunc // set and called by tasks alone
	if !p.window.do(func() { cancel = p.window.answer(p.node, a, r) }) {
		return nil, errOver
	}
	context.AfterFunc(ctx, func() {
		_ = a.Close()
		p.window.do(func() { cancel() })
	})
	select {
	case <-a.begun:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if a.resp.StatusCode == 0 {
		return nil, fmt.Errorf("%s is not running", p.Address())
	}
	return &a.resp, nil
}

// answer lets a node answer a request, in the bubble. The function that it returns
// ends the request.
func (w *Window) answer(node int, a *answer, r *http.Request) context.CancelFunc {
	ctx, cancel := context.WithCancel(w.ctx)
	context.AfterFunc(ctx, func() { _ = a.Close() })
	api := w.run.nodes[node].api()
	if r.URL.Path == "/v1/truth" {
		api = http.HandlerFunc(func(rw http.ResponseWriter, _ *http.Request) { httpapi.WriteJSON(rw, w.run.reality(node, w.speed)) })
	}
	if api == nil {
		cancel()
		return cancel
	}
	w.run.running.Go(func() {
		defer a.Close()
		defer func() {
			if p := recover(); p != nil && p != http.ErrAbortHandler { //nolint:errorlint // as net/http compares it
				panic(p)
			}
		}()
		api.ServeHTTP(a, r.WithContext(ctx))
	})
	return cancel
}
