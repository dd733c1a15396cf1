// Package services looks after the services of this node: it knows them from files
// and from the API, runs their checks, and tells the other members how they are.
package services

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"heartbeat/cmd/heartbeat/internal/services/check"
	"heartbeat/cmd/heartbeat/internal/services/health"
	"heartbeat/gossip"
)

// Node is what is needed of a gossip.Node.
type Node interface {
	PostService(gossip.Service) error
	ClearService(name string) error
	// AwaitBoard waits until every member that is up knows what was posted. When ctx
	// ends first it returns the names of those that did not say so, with an error.
	AwaitBoard(ctx context.Context) (silent []string, err error)
}

// Services are those of one node. All methods may be called at any time, by any
// goroutine.
type Services struct {
	node  Node
	saver Saver
	log   zerolog.Logger
	boot  string
	held  time.Duration
	look  func(context.Context, check.Check) health.Outcome

	runs   sync.WaitGroup  // of checks
	ctx    context.Context // of checks
	cancel context.CancelFunc

	mu   sync.Mutex
	own  map[string]*service
	kept map[string]KeptService // by an earlier run, of services that are not there yet

	// silent is until when nothing is told: all services together, once their checks have
	// decided. Meanwhile the others go by what an earlier run of this agent has told, and
	// no traffic moves because it was started anew.
	silent time.Time

	news    signal // something may have to be done
	version uint64 // counts the changes of what is kept
}

// New returns no services yet. Boot names the present start of the machine, if that is
// known; held is for how long balancers may go by what a member has told them of services.
func New(node Node, saver Saver, log zerolog.Logger, boot string, held time.Duration) *Services {
	s := &Services{
		node: node, saver: saver, log: log, boot: boot, held: held, own: map[string]*service{},
		look: func(ctx context.Context, c check.Check) health.Outcome { return c.Look(ctx) },
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.silent = time.Now().Add(firstWords)
	return s
}

// firstWords is how long a node may be silent about its services: its earlier board is
// believed for 5 s.
const firstWords = 4 * time.Second

// waits tells whether it is too early to tell the others anything.
func (s *Services) waits() bool {
	undecided := len(s.own) == 0 // they may be on their way
	for _, svc := range s.own {
		undecided = undecided || svc.well.Starting && svc.drain == nil
	}
	if !undecided || !time.Now().Before(s.silent) {
		s.silent = time.Time{}
	}
	return !s.silent.IsZero()
}

// Load takes over what the files say now. Services that stay as they are notice
// nothing; one that changed keeps its state until its new checks have decided. Whole
// tells that no file was left out for a fault. Load reports whether anything is new.
func (s *Services) Load(list []Definition, whole bool) (changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.version
	for _, d := range list {
		if old := s.own[d.Name]; old != nil && old.registered && (old.Port > 0 || len(old.checks) > 0) {
			s.log.Warn().Str("service", d.Name).Msg("a file describes a service that a program has registered: the file counts from now on")
		}
		s.put(d, false)
	}
	for name, old := range s.own {
		if !old.registered && !slices.ContainsFunc(list, func(d Definition) bool { return d.Name == name }) {
			s.drop(old)
		}
	}
	if whole {
		s.kept = nil
	}
	return s.version != before
}

// put adds a service, or gives one that is there another definition.
func (s *Services) put(d Definition, registered bool) *service {
	old := s.own[d.Name]
	if old != nil && reflect.DeepEqual(old.Definition, d) {
		if old.registered != registered {
			old.registered = registered
			s.touch()
		}
		return old
	}
	next := &service{Definition: d, registered: registered}
	if old == nil {
		s.restore(next)
	} else {
		old.halt()
		next.beat, next.drain, next.told, next.well = old.beat, old.drain, old.told, old.well
		if !old.well.Starting {
			next.before = old.well
		}
	}
	s.own[d.Name] = next
	for i, label := range labels(d.Checks) {
		next.checks = append(next.checks, s.begin(next, d.Checks[i], label))
	}
	s.touch()
	if next.update(time.Now()); s.silent.IsZero() {
		s.refresh(next)
	}
	return next
}

// begin starts a check.
func (s *Services) begin(svc *service, c check.Check, label string) *watched {
	ctx, cancel := context.WithCancel(s.ctx)
	w := &watched{Check: c, label: label, state: health.New(label, svc.Pass, svc.Fail), stop: cancel}
	s.runs.Go(func() {
		watch(ctx, c, s.look, func(found health.Outcome, took time.Duration) {
			s.mu.Lock()
			defer s.mu.Unlock()
			if ctx.Err() != nil {
				return // another definition has taken its place
			}
			w.took, w.passed = took, found.Grade != health.Failing
			if w.state.Add(time.Now(), found) {
				s.refresh(svc)
			}
		})
	})
	return w
}

// touch tells that what is kept has changed.
func (s *Services) touch() {
	s.version++
	s.saver.Schedule()
	s.news.send()
}

// refresh brings the state of a service up to date, and tells the others what is new.
func (s *Services) refresh(svc *service) {
	if svc.update(time.Now()) {
		s.touch()
	}
	post := svc.post()
	if reflect.DeepEqual(svc.told, post) || s.waits() {
		return
	}
	if err := s.node.PostService(post); err != nil {
		if svc.failed != err.Error() {
			s.log.Error().Err(err).Str("service", svc.Name).Msg("the others cannot be told of a service; it is tried again until it works")
		}
		svc.failed = err.Error()
		return
	}
	svc.told, svc.failed = post, ""
}

// drop takes a service off all lists.
func (s *Services) drop(svc *service) {
	svc.halt()
	delete(s.own, svc.Name)
	s.touch()
	if err := s.node.ClearService(svc.Name); err != nil {
		s.log.Warn().Err(err).Str("service", svc.Name).Msg("a service that is gone may still be shown")
	}
}

// Run ends drains and notices missing beats until ctx ends. Then it ends all checks
// and waits for them.
func (s *Services) Run(ctx context.Context) {
	defer s.runs.Wait()
	defer s.cancel()
	for ctx.Err() == nil {
		pause, news := s.catchUp()
		timer := time.NewTimer(pause)
		select {
		case <-timer.C:
		case <-news:
		case <-ctx.Done():
		}
		timer.Stop()
	}
}

// retryTime is how soon what has failed is tried again. It also bounds how late a
// deadline is noticed when the clock was set.
const retryTime = 10 * time.Second

// catchUp refreshes all services. Nothing changes by itself before the pause is over,
// or news come.
func (s *Services) catchUp() (pause time.Duration, news <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	pause = retryTime
	if s.waits() {
		pause = time.Until(s.silent)
	}
	for _, name := range slices.Sorted(maps.Keys(s.own)) {
		svc := s.own[name]
		s.refresh(svc)
		if next := svc.next(); !next.IsZero() {
			pause = min(pause, max(0, time.Until(next)))
		}
	}
	return pause, s.news.next()
}
