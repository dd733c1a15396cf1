package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"heartbeat/gossip"
	"heartbeat/membership"
)

// eventSource is what a stream needs of a gossip.Watcher.
type eventSource interface {
	Next(ctx context.Context) (gossip.Event, error)
}

// LogSource supplies the agent's log lines. LogRing implements it.
type LogSource interface {
	// Subscribe returns a reader of the lines of that level and above, from
	// now on. It needs no closing.
	Subscribe(level zerolog.Level) LogReader
}

// LogReader reads lines in order, by one goroutine at a time.
type LogReader interface {
	// Next waits for the next line, an immutable JSON object without a trailing newline. lost is how many earlier lines
	// the reader missed because it was too slow.
	Next(ctx context.Context) (line []byte, lost uint64, err error)
}

// stream is one subscriber's connection.
type stream struct {
	w        http.ResponseWriter
	rc       *http.ResponseController
	patience time.Duration
	beat     time.Duration // between two signs of life
	buf      []byte
	err      error // of the last write
}

// send writes one event and waits until the connection has taken it, at most
// for the stream's patience: what comes meanwhile stays in the bounded log
// that the subscriber reads, so a slow one costs no memory.
func (st *stream) send(ev sseEvent) error {
	st.buf = ev.appendTo(st.buf[:0])
	return st.flush()
}

// comment is a sign of life.
func (st *stream) comment(id string) error {
	st.buf = append(st.buf[:0], ": alive\n"...)
	st.buf = sseEvent{id: id}.appendTo(st.buf)
	return st.flush()
}

func (st *stream) flush() error {
	if err := st.rc.SetWriteDeadline(time.Now().Add(st.patience)); err != nil {
		return err
	}
	_, st.err = st.w.Write(st.buf)
	if st.err == nil {
		st.err = st.rc.Flush()
	}
	return st.err
}

// streamBudget counts open streams. Each class has its own limit, so that no kind of stream can lock out another, and
// no role a higher one.
type streamBudget struct {
	mu   sync.Mutex
	open map[streamClass]int
}

type streamClass struct {
	kind string
	role Role
}

func (b *streamBudget) take(class streamClass, limit int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.open[class] >= limit {
		return false
	}
	if b.open == nil {
		b.open = map[streamClass]int{}
	}
	b.open[class]++
	return true
}

func (b *streamBudget) release(class streamClass) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.open[class]--
}

// openStream takes one of the bounded places and begins the answer. The
// context ends with the request and when the server stops; the caller must call
// done in the end.
func (s *Server) openStream(w http.ResponseWriter, r *http.Request, kind string) (ctx context.Context, st *stream, done func(), err error) {
	rec := recorderOf(w)
	class := streamClass{kind, rec.caller.role}
	if !s.streams.take(class, maxStreams) {
		return nil, nil, nil, newProblem(http.StatusServiceUnavailable, ProblemTooManyStreams,
			fmt.Sprintf("callers with the %s role have %d open %s streams, which is the limit", class.role, maxStreams, kind),
			"close some of them, or try again later")
	}
	rec.conn.setCounted(false)
	gauge := s.metrics.streams.WithLabelValues(kind)
	gauge.Inc()
	ctx, cancel := context.WithCancelCause(r.Context())
	stop := context.AfterFunc(s.stopping, func() { cancel(context.Cause(s.stopping)) })
	done = func() {
		if errors.Is(st.err, os.ErrDeadlineExceeded) {
			s.metrics.cut.Inc()
			s.log.Debug().Str("part", "api").Err(st.err).Msg("disconnected a subscriber that did not keep up")
		}
		stop()
		cancel(nil)
		gauge.Dec()
		rec.conn.setCounted(true)
		s.streams.release(class)
	}
	st = &stream{w: w, rc: http.NewResponseController(w), patience: s.patience, beat: s.beat}
	if err := st.rc.SetReadDeadline(time.Time{}); err != nil { // the server's would end the request
		done()
		return nil, nil, nil, fmt.Errorf("cannot stream: %w", err)
	}
	w.Header().Set("Content-Type", typeStream)
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Accel-Buffering", "no") // proxies must not hold it back
	w.WriteHeader(http.StatusOK)
	return ctx, st, done, nil
}

// pump sends what next hands out, and a sign of life whenever that takes long,
// until the context ends or the reader does not keep up.
func (s *Server) pump(ctx context.Context, st *stream, position func() string, next func(context.Context) (*sseEvent, error)) {
	for {
		wait, cancel := context.WithTimeout(ctx, st.beat)
		ev, err := next(wait)
		cancel()
		switch {
		case err == nil && ev != nil:
			err = st.send(*ev)
		case err == nil: // filtered
		case ctx.Err() != nil:
			return // all that was there has been sent, also when the server stops
		case errors.Is(err, context.DeadlineExceeded):
			err = st.comment(position())
		default:
			return // the node is closed
		}
		if err != nil {
			return
		}
	}
}

func (s *Server) getEvents(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	filter, err := readFilter(q)
	if err != nil {
		return err
	}
	begin, err := s.beginAt(r, q)
	if err != nil {
		return err
	}
	beat, err := readEvery(q, "beat", heartbeatEvery, s.beat)
	if err != nil {
		return err
	}
	every, err := readEvery(q, "vitals", vitalsMost, 0)
	if err != nil {
		return err
	}
	follow, err := strconv.ParseBool(cmp.Or(q.Get("follow"), "true"))
	if err != nil {
		return badRequest(fmt.Sprintf("follow %.32q is neither true nor false", q.Get("follow")), "omit it to wait for new events")
	}
	events := &eventStream{
		source: s.watch(begin.next), epoch: begin.epoch, passed: begin.next - 1, filter: filter, since: begin.since,
		now: s.now, forgive: begin.backlog,
	}
	if err := s.include(events, q, begin); err != nil {
		return err
	}
	ctx, st, done, err := s.openStream(w, r, "events")
	if err != nil {
		return err
	}
	defer done()
	st.beat = beat
	source := s.newReplay(events, begin, follow)
	first := &sseEvent{id: source.position()}
	if source.notice != nil {
		first, _ = source.next(ctx) // returns the notice
	}
	if st.send(*first) != nil {
		return nil // gone already
	}
	next := source.next
	if every > 0 {
		next = (&vitals{node: s.cfg.Node, filter: filter, now: s.now, every: every, changes: next, rtt: make(map[string]time.Duration)}).next
	}
	s.pump(ctx, st, source.position, next)
	return nil
}

// start is where a stream of events begins.
type start struct {
	epoch   string
	next    uint64    // the first event wanted
	reset   bool      // the id to resume from is of another run
	optIn   *uint64   // the cursor among opt-in events; nil: all from next on
	backlog bool      // the newest ones were asked for, as many as there are
	earlier string    // that id, if an EventStore may know it
	since   time.Time // older events are not wanted
}

// beginAt reads where to begin: Last-Event-ID, which a client that connects
// again sends beside its first query, before since, before backlog.
func (s *Server) beginAt(r *http.Request, q url.Values) (start, error) {
	since, backlog := q.Get("since"), q.Has("backlog")
	if since != "" && backlog {
		return start{}, badRequest("since and backlog are given together", "use only one of them")
	}
	if last := r.Header.Get("Last-Event-ID"); last != "" {
		since, backlog = last, false
	}
	epoch, newest := s.cfg.Node.Info().Epoch, s.cfg.Node.Stats().Events
	if since == "" {
		n, err := readBacklog(q)
		if err != nil || !backlog {
			return start{epoch: epoch, next: newest + 1, optIn: new(uint64(math.MaxInt64))}, err
		}
		return start{epoch: epoch, next: newest + 1 - min(n, newest), backlog: true}, nil
	}
	if t, ok := parseSinceTime(since, s.now()); ok {
		return start{epoch: epoch, next: 1, since: t}, nil
	}
	numbered, optIn := cutOptInCursor(since)
	from, passed, err := parseEventID(numbered)
	switch {
	case err != nil:
		return start{}, err
	case from != epoch:
		return start{epoch: epoch, next: 1, reset: true, earlier: since}, nil
	case passed > newest:
		return start{epoch: epoch, next: 1, reset: true}, nil
	}
	return start{epoch: epoch, next: passed + 1, optIn: optIn}, nil
}

// eventStream turns the events of a node into those of a stream.
type eventStream struct {
	source  eventSource
	optIn   *gossip.Watcher // source, if it includes opt-in kinds
	kinds   []string        // those kinds
	since   time.Time
	epoch   string
	passed  uint64 // the newest event that was sent or filtered out
	filter  memberFilter
	now     func() time.Time
	forgive bool // a notice of loss at the very beginning says nothing new
}

func (e *eventStream) position() string {
	if e.optIn != nil {
		return fmt.Sprintf("%s.%d", eventID(e.epoch, e.passed), e.optIn.OptInCursor())
	}
	return eventID(e.epoch, e.passed)
}

// next returns nil for an event that the filter holds back.
func (e *eventStream) next(ctx context.Context) (*sseEvent, error) {
	forgive := e.forgive
	e.forgive = false
	ev, err := e.read(ctx)
	if err != nil || forgive && ev.Kind == EventLost || !e.wants(ev) {
		return nil, err
	}
	return new(encodeEvent(ev)), nil
}

func (e *eventStream) read(ctx context.Context) (Event, error) {
	ev, err := e.source.Next(ctx)
	if err != nil {
		return Event{}, err
	}
	if ev.Lost > 0 {
		e.passed = ev.ID - 1
		return Event{ID: e.position(), Kind: EventLost, At: e.now().UTC(), Lost: ev.Lost,
			Reason: "these events are no longer available; read the members again"}, nil
	}
	e.passed = ev.ID
	id, at := e.position(), ev.Change.At
	switch d := ev.Detail; {
	case ev.Service != nil:
		return toServiceEvent(id, at, *ev.Service), nil
	case ev.Announcement != nil:
		return toAnnouncementEvent(id, at, *ev.Announcement), nil
	case d != nil:
		return Event{ID: id, Kind: d.Kind, At: at.UTC(), Node: d.Node, Reason: d.Message, Fields: d.Fields}, nil
	}
	return toEvent(id, ev.Change), nil
}

// wants applies the filters. Notices and changes of the node's own condition say how far all other events can be
// trusted, so they pass those about members.
func (e *eventStream) wants(ev Event) bool {
	switch {
	case ev.Kind != EventLost && ev.At.Before(e.since):
		return false
	case ev.Service != nil:
		return e.filter.matchTeller(ev.Service.Node)
	case ev.Announcement != nil:
		return e.filter.matchTeller(ev.Announcement.Node)
	case ev.Node != "":
		return e.filter.matchTeller(ev.Node)
	case ev.Member != nil:
		state, _ := membership.ParseState(ev.Member.State) // an unknown one matches no state filter
		return e.filter.match(membership.Member{Name: ev.Member.Name, State: state, Tags: ev.Member.Tags})
	}
	return true
}

// encodeEvent encodes an event.
func encodeEvent(ev Event) sseEvent {
	data, err := json.Marshal(ev)
	if err != nil {
		panic(err) // an Event can be encoded; the recovery ends the stream
	}
	return sseEvent{id: ev.ID, name: ev.Kind, data: data}
}

func (s *Server) getLogs(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	level := zerolog.InfoLevel
	if text := q.Get("level"); text != "" {
		var err error
		if level, err = parseLevel(text); err != nil {
			return err
		}
	}
	if s.cfg.Logs == nil {
		return newProblem(http.StatusServiceUnavailable, ProblemUnavailable, "this agent does not stream its log", "read its log file or the journal")
	}
	lines := s.cfg.Logs.Subscribe(level)
	ctx, st, done, err := s.openStream(w, r, "logs")
	if err != nil {
		return err
	}
	defer done()
	if st.comment("") != nil {
		return nil // gone already
	}
	var queued *sseEvent // a line whose notice of loss goes first
	s.pump(ctx, st, func() string { return "" }, func(ctx context.Context) (*sseEvent, error) {
		if ev := queued; ev != nil {
			queued = nil
			return ev, nil
		}
		line, lost, err := lines.Next(ctx)
		if err != nil {
			return nil, err
		}
		ev := &sseEvent{name: "log", data: line}
		if lost == 0 {
			return ev, nil
		}
		queued = ev
		notice, err := json.Marshal(LogLine{Lost: lost})
		return &sseEvent{name: EventLost, data: notice}, err
	})
	return nil
}

func parseLevel(text string) (zerolog.Level, error) {
	switch text {
	case "debug", "info", "warn", "error":
		return zerolog.ParseLevel(text)
	}
	return 0, badRequest(fmt.Sprintf("level %.32q is not known", text), "use debug, info, warn or error")
}
