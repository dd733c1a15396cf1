package channel

import (
	"context"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/membership"
)

// Whatever waits for the recipient is a job. memberlist reads one message per connection, so each has its own.

const (
	maxWorkers = 128 // jobs in progress, and so connections
	maxBusy    = 4   // of them in one lane

	maxQueued      = 2048 // jobs
	maxQueuedBytes = 16 << 20
	maxWaiting     = 128 // of them in one lane
	// A caller has repeated a message that has waited for maxAge.
	maxAge = 5 * time.Second

	// streamSpacing limits a lane to 200 connections per second. Over twice as many would use up the local ports.
	streamSpacing = 20 * time.Millisecond
	// The pause after a failed stream doubles from firstPause to maxPause.
	firstPause, maxPause = 250 * time.Millisecond, 32 * time.Second
	// wideFor is how long large packets are trusted after one has arrived.
	wideFor = 30 * time.Second
)

// size selects the lane of a message. On a path with a small MTU, small streams work while large ones stall.
type size int

const (
	small size = iota
	large
	sizes
)

// lane is the state of the jobs of one size for one member.
type lane struct {
	waiting, busy int
	works         bool // the last stream was read
	failures      int  // in a row
	retry         time.Time
}

// dials reports whether a stream may be tried now. After a failure, only one is tried per pause.
func (l *lane) dials() bool {
	if time.Now().Before(l.retry) {
		return false
	}
	if l.failures > 0 {
		l.retry = time.Now().Add(maxAge)
	}
	return true
}

func (l *lane) record(works bool) {
	l.works = works
	if works {
		l.failures, l.retry = 0, time.Time{}
		return
	}
	l.retry = time.Now().Add(min(firstPause<<min(l.failures, 16), maxPause))
	l.failures++
}

type job struct {
	to          membership.Member
	message     []byte
	size        size
	stream      bool // otherwise it was sent as a packet
	undelivered func()

	path   *path
	queued time.Time
}

func (j job) lane() *lane { return &j.path.lanes[j.size] }

// needless reports whether packets of the job's size are known to arrive.
func (j job) needless() bool {
	return !j.stream && len(j.message) <= j.path.wide && time.Since(j.path.sized) < wideFor
}

func (j job) fail() {
	if j.undelivered != nil {
		j.undelivered()
	}
}

// queue has the waiting jobs, oldest first. Channel.mu guards it.
type queue struct {
	jobs    []job
	bytes   int
	workers int
}

// enqueue drops the job if there is no room.
func (c *Channel) enqueue(j job) {
	var accepted, start bool
	c.edit(j.to, func(p *path) {
		j.path, j.queued = p, time.Now()
		q, l := &c.queue, j.lane()
		full := len(q.jobs) >= maxQueued || q.bytes+len(j.message) > maxQueuedBytes || l.waiting >= maxWaiting
		if full || j.needless() {
			return
		}
		accepted, start = true, q.workers < maxWorkers && l.busy+l.waiting < maxBusy
		q.jobs, q.bytes = append(q.jobs, j), q.bytes+len(j.message)
		l.waiting++
		if start {
			q.workers++
		}
	})
	if !accepted {
		j.fail()
	} else if start {
		c.node.Go(c.work) // it refuses only when the node stops
	}
}

// work runs jobs until none can start.
func (c *Channel) work(ctx context.Context) {
	for j, ok := c.next(); ok; j, ok = c.next() {
		if ctx.Err() != nil || time.Since(j.queued) > maxAge || !c.run(ctx, j) {
			j.fail()
		}
		c.locked(func() { j.lane().busy-- })
	}
}

func (c *Channel) next() (j job, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	q := &c.queue
	i := slices.IndexFunc(q.jobs, func(j job) bool { return j.lane().busy < maxBusy })
	if i < 0 {
		q.workers--
		return j, false
	}
	j = q.jobs[i]
	q.jobs, q.bytes = slices.Delete(q.jobs, i, i+1), q.bytes-len(j.message)
	j.lane().waiting--
	j.lane().busy++
	return j, true
}

// run reports whether the message has arrived.
func (c *Channel) run(ctx context.Context, j job) bool {
	if !j.stream {
		return c.confirmPacket(ctx, j)
	}
	var dial, relayed bool
	c.locked(func() { dial, relayed = j.lane().dials(), j.to.Via != "" })
	arrived := dial && c.node.SendOnStream(ctx, j.to, j.message) == nil
	if dial {
		// A proxy accepts and closes connections for an absent member too.
		c.locked(func() { j.lane().record(arrived && j.to.State != membership.Failed) })
	}
	switch {
	case arrived && j.size == small:
		wait.For(ctx, streamSpacing)
	case !arrived && j.size == large && !relayed:
		return c.transfer(ctx, j.to, j.message) != unanswered
	}
	return arrived
}

// confirmPacket sends pieces if a large packet has not arrived. A member that does not answer could not use them, and
// is left alone as if it had the packet.
func (c *Channel) confirmPacket(ctx context.Context, j job) bool {
	var needless bool
	wait.For(ctx, time.Until(j.queued.Add(c.cfg.ProbeTimeout/10))) // memberlist handles the newest packet first
	c.locked(func() { needless = j.needless() })
	if needless || j.to.Via != "" || c.node.AtFloor() {
		return true
	}
	outcome := c.transfer(ctx, j.to, j.message)
	c.locked(func() {
		switch p := j.path; {
		case outcome == inPieces:
			p.wide = 0
		case outcome == unanswered:
			p.wide, p.sized = c.cfg.MaxPacket, time.Now()
		case !j.needless():
			p.wide, p.sized = len(j.message), time.Now()
		}
	})
	return true
}

func (c *Channel) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}
