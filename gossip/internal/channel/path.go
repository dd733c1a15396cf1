package channel

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/membership"
)

// A message that fits into a packet always goes by UDP. It also takes a detour while UDP is in doubt: TCP, and relays
// until TCP is known to work. Failure detection probes a given member too rarely in a large cluster, and so the channel
// tests a path itself, with pings, after one of these signs:
//
//	a routine probe was lost            Probed        the detour waits for the test
//	a request has had no response       ExpectAnswer  relays are tried during the test
//	the member reports such a problem   Overdue       relays and TCP are tried during the test
//
// Any answer to a direct ping ends the detour. A node that takes one tells the member, because a link that is cut in
// one direction shows no sign at the end that still receives.

// These are in probe intervals.
const (
	retestAfter = 5  // a failed test, if messages are still being sent; also the time between two notices
	trustFor    = 2  // after a passed test, silence is the member's doing rather than the path's
	searchFor   = 5  // after a sign, relays are searched even for a failed member
	forgetAfter = 90 // without messages or signs
)

const (
	testPings = 3
	// lateTimeouts is for how many probe timeouts the answer to a test counts during congestion, or from a slow member.
	lateTimeouts = 10
	// maxSearched is the largest message that is sent through several relays. Bulk transfers need a known one.
	maxSearched = 16 << 10
	// maxUnreached bounds the result of Unreached.
	maxUnreached = 4
)

// path is what the channel knows about reaching one member. Channel.mu guards it.
type path struct {
	used        time.Time
	incarnation uint32
	aliveSince  time.Time

	asked time.Time // the oldest request since the member's last message

	// The latest signs of each kind, since the last answered ping.
	missed  time.Time // a lost probe
	urged   time.Time // any overdue answer
	alarmed time.Time // one that does not wait for the test
	failed  time.Time // a failed test

	testing  bool
	passed   time.Time // the last test with that result
	notified time.Time

	lanes [sizes]lane
	wide  int       // packets of this size arrive
	sized time.Time // when that was found
}

func key(m membership.Member) string {
	if m.Name == "" {
		return m.Addr.String()
	}
	return m.Name
}

// within reports whether t is less than so many probe intervals ago.
func (c *Channel) within(t time.Time, intervals time.Duration) bool {
	return !t.IsZero() && time.Since(t) < intervals*c.cfg.ProbeInterval
}

// pathLocked returns the path with that key, and forgets those that are no longer used.
func (c *Channel) pathLocked(key string) *path {
	if !c.within(c.pruned, forgetAfter) {
		c.pruned = time.Now()
		maps.DeleteFunc(c.paths, func(_ string, p *path) bool { return !c.within(p.used, forgetAfter) })
	}
	p := c.paths[key]
	if p == nil {
		p = new(path)
		c.paths[key] = p
	}
	p.used = time.Now()
	return p
}

// edit calls f with the member's path, under the lock.
func (c *Channel) edit(m membership.Member, f func(*path)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.pathLocked(key(m))
	returned := m.State == membership.Alive && m.Since.After(p.aliveSince) // a roll raises no incarnation
	if returned {
		p.aliveSince = m.Since
	}
	if returned || m.Incarnation != p.incarnation { // it may accept connections again
		p.incarnation = m.Incarnation
		p.redial()
	}
	f(p)
}

func (p *path) redial() {
	for i := range p.lanes {
		p.lanes[i].failures, p.lanes[i].retry = 0, time.Time{}
	}
}

func (p *path) udpWorks() {
	if !p.failed.IsZero() { // the fault that has ended may have stopped TCP too
		p.redial()
	}
	p.missed, p.urged, p.alarmed, p.failed = time.Time{}, time.Time{}, time.Time{}, time.Time{}
	p.lanes[small].works = false // the next fault may be of another kind
}

// cut reports whether UDP counts as not working. An alarm expires, or two members could keep notifying each other.
func (c *Channel) cut(p *path) bool { return !p.failed.IsZero() || c.within(p.alarmed, retestAfter) }

// route has the paths of one message, beside UDP.
type route struct {
	tcp, relay bool
	search     bool // for relays, instead of using the known one
	notify     bool // the member must be told of the detour
}

// route also starts a test of the path if one is due.
func (c *Channel) route(to membership.Member, size int) (r route) {
	c.testIfDue(to)
	mayGuess := to.Via == "" && size <= maxSearched && !c.node.AtFloor()
	var trustsTCP bool
	c.edit(to, func(p *path) {
		r.tcp = c.detours(p, to)
		r.relay = !r.tcp || !p.lanes[small].works
		r.search = (r.tcp || c.within(p.urged, searchFor)) && mayGuess
		r.notify = r.tcp && !c.within(p.notified, retestAfter)
		if r.notify {
			p.notified = time.Now()
		}
		trustsTCP = r.tcp && p.lanes[small].failures == 0
	})
	if trustsTCP && c.node.NeedsTCP(to.Name) { // where only TCP passes, each relay would need connections too
		r.search = false
	}
	return r
}

func (c *Channel) needsTCP(to membership.Member) (tcp bool) {
	c.testIfDue(to)
	c.edit(to, func(p *path) { tcp = c.detours(p, to) })
	return tcp
}

// detours spares a failed member, which Raft keeps sending to, unless somebody is waiting for its answer.
func (c *Channel) detours(p *path, to membership.Member) bool {
	return c.cut(p) && (to.State != membership.Failed || c.within(p.urged, searchFor))
}

// ExpectAnswer precedes a request. It reports whether an earlier one is unanswered, or UDP is in doubt anyway.
func (c *Channel) ExpectAnswer(from membership.Member) (overdue bool) {
	if from.State == membership.Failed {
		return false
	}
	c.edit(from, func(p *path) {
		switch {
		case p.asked.IsZero():
			p.asked = time.Now()
		case time.Since(p.asked) > c.cfg.ProbeTimeout/2 && !c.within(p.passed, trustFor):
			p.urged, overdue = time.Now(), true
			p.lanes[small].works = false // if TCP is in use, it has not brought an answer either
		}
		overdue = overdue || c.cut(p)
	})
	return overdue
}

func (c *Channel) heard(from string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.paths[from]; p != nil {
		p.asked = time.Time{}
	}
}

// Overdue makes the next messages to the member take every path, until a ping shows that UDP works.
func (c *Channel) Overdue(m membership.Member) {
	c.alarm(m)
	c.edit(m, func(p *path) { p.wide = 0 })
}

func (c *Channel) alarm(m membership.Member) {
	if c.node.AtFloor() {
		c.Probed(key(m), false) // the detour waits for a test
		return
	}
	c.edit(m, func(p *path) { p.alarmed, p.urged = time.Now(), time.Now() })
}

// peerDetours handles the member's notice, which needs no notice in return.
func (c *Channel) peerDetours(m membership.Member) {
	c.alarm(m)
	c.edit(m, func(p *path) { p.notified = time.Now() })
}

// Probed takes the outcome of a routine ping. It does not block.
func (c *Channel) Probed(member string, answered bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !answered {
		c.missed = time.Now()
		c.pathLocked(member).missed = c.missed
	} else if p := c.paths[member]; p != nil {
		p.udpWorks()
	}
}

// MissesProbes reports whether Unreached may return a member. It does not call the node.
func (c *Channel) MissesProbes() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.within(c.missed, forgetAfter)
}

// Unreached returns a few live members that UDP is known not to reach, so that gossip misses them. Those whose probes
// were lost last come first. Every node probes its successor in a ring, so some node returns each such member.
func (c *Channel) Unreached() (members []membership.Member) {
	missed, strained := map[string]time.Time{}, c.node.Strained()
	c.mu.Lock()
	for name, p := range c.paths {
		if strained && p.failed.IsZero() { // that explains the lost probe, and tests just after it would bring it back
			p.missed = time.Time{}
		}
		if c.within(p.missed, forgetAfter) {
			missed[name] = p.missed
		}
	}
	c.mu.Unlock()
	if len(missed) == 0 || c.node.AtFloor() {
		return nil
	}
	view := c.node.View()
	for name := range missed {
		if m, known := view.Member(name); known && m.State == membership.Alive && !c.node.Plain(m.Addr) {
			members = append(members, m)
		}
	}
	slices.SortFunc(members, func(a, b membership.Member) int {
		return cmp.Or(missed[b.Name].Compare(missed[a.Name]), cmp.Compare(a.Name, b.Name))
	})
	return slices.DeleteFunc(members[:min(len(members), maxUnreached)], func(m membership.Member) (reached bool) {
		c.edit(m, func(p *path) { reached = p.failed.IsZero() })
		if reached {
			c.testIfDue(m)
		}
		return reached
	})
}

func (c *Channel) testIfDue(m membership.Member) {
	var due *path
	c.edit(m, func(p *path) {
		doubted := !p.failed.IsZero() || !p.missed.IsZero() || !p.urged.IsZero()
		if doubted && !p.testing && !c.within(p.failed, retestAfter) && m.State != membership.Failed {
			p.testing, due = true, p
		}
	})
	if due == nil {
		return
	}
	c.node.Go(func(ctx context.Context) { // it refuses only when the node stops
		answered := c.answersPing(ctx, m)
		c.mu.Lock()
		defer c.mu.Unlock()
		due.testing = false
		if answered {
			due.udpWorks()
			due.passed = time.Now()
		} else {
			due.failed = time.Now()
		}
	})
}

// answersPing costs one ping if the path works.
func (c *Channel) answersPing(ctx context.Context, m membership.Member) bool {
	unanswered, answer := context.WithCancel(ctx)
	defer answer()
	timeout := c.cfg.ProbeTimeout
	if rtt, _ := c.node.RTT(m.Name); c.node.AtFloor() || rtt > timeout/2 {
		timeout *= lateTimeouts
	}
	var pings sync.WaitGroup
	for i := range time.Duration(testPings) {
		pings.Go(func() {
			if i > 0 && !wait.For(unanswered, i*timeout/4) {
				return
			}
			if _, ok := c.node.Ping(unanswered, m, timeout); ok {
				answer()
			}
		})
	}
	pings.Wait()
	return unanswered.Err() != nil
}
