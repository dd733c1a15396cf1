package services

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"heartbeat/gossip/internal/boards"
	"heartbeat/gossip/internal/boards/board"
	"heartbeat/gossip/internal/services/service"
)

// Publisher writes a node's own instances to its gossiped state. Each call is one atomic change, and a call that fails
// changes nothing. Its methods are safe for concurrent use.
type Publisher struct {
	boards *boards.Replicator
	self   string
	kind   uint8

	mu      sync.Mutex              // held for every write that can take a free entry
	posted  map[string]service.Body // by ID, without the node's drain
	earlier map[string]service.Body // by ID, from the node's previous process
	layout  service.Layout
	drain   *Drain
}

// Drain overrides the state of all instances of a node.
type Drain struct {
	Since, Until time.Time
	Reason       string
}

// NewPublisher returns the publisher of the node named self, whose entries have the given kind.
func NewPublisher(b *boards.Replicator, self string, kind uint8) *Publisher {
	return &Publisher{boards: b, self: self, kind: kind, posted: make(map[string]service.Body)}
}

// Post adds or replaces a valid instance, and keeps its tags.
func (p *Publisher) Post(b service.Body) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	before, known := p.posted[b.Key()]
	if !known {
		before = p.earlierLocked()[b.Key()]
	}
	since := time.Now()
	if before.State == b.State {
		since, b.Served = before.Since, before.Served
	} else {
		b.Served = before.Wanted() && !b.Wanted() && p.drain == nil
	}
	if b.Since.IsZero() {
		b.Since = since
	}
	next, err := p.layout.Put(p.drain.apply(b), p.roomLocked())
	if err == nil {
		err = p.commitLocked(next)
	}
	if err == nil {
		p.posted[b.Key()] = b
	}
	return err
}

// Clear removes an instance, if there is one.
func (p *Publisher) Clear(id string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	err := p.commitLocked(p.layout.Remove(id), board.Change{Key: service.SingleKey(id)})
	if err == nil {
		delete(p.posted, id)
	}
	return err
}

// ClearAll removes all instances, including those of the previous process, and reports whether there were any.
func (p *Publisher) ClearAll() (bool, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var restored []board.Change
	for id := range p.earlierLocked() {
		restored = append(restored, board.Change{Key: service.SingleKey(id)})
	}
	had := len(restored)+len(p.posted) > 0
	for n := range service.MaxEntries + 1 {
		restored = append(restored, board.Change{Key: service.PageKey(n)})
	}
	clear(p.posted)
	return had, p.commitLocked(nil, restored...)
}

// SetDrain drains the node, or ends its drain if d is nil.
func (p *Publisher) SetDrain(d *Drain) (err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if d != nil && d.Since.IsZero() {
		if d.Since = time.Now(); p.drain != nil {
			d.Since = p.drain.Since
		}
	}
	next, room := p.layout, p.roomLocked()
	for _, id := range slices.Sorted(maps.Keys(p.posted)) {
		if next, err = next.Put(d.apply(p.posted[id]), room); err != nil {
			return err
		}
	}
	if err = p.commitLocked(next); err == nil {
		p.drain = d
	}
	return err
}

func (d *Drain) apply(b service.Body) service.Body {
	if d != nil {
		b.Served = b.Wanted()
		b.State, b.Since, b.Until, b.Reason = service.Draining, d.Since, d.Until, d.Reason
	}
	return b
}

// PostOther writes another capability's entry. If none is free, it packs the services more tightly.
func (p *Publisher) PostOther(key string, kind uint8, body []byte) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	err := p.boards.Post(key, kind, body)
	if err != nil && len(p.layout) > 1 {
		if next, full := p.layout.Shrink(len(p.layout) - 1); full == nil {
			return p.commitLocked(next, board.Change{Key: key, Kind: kind, Body: body})
		}
	}
	return err
}

func (p *Publisher) roomLocked() int { return len(p.layout) + p.boards.Free() }

// commitLocked writes the difference between the current layout and next, together with other changes.
func (p *Publisher) commitLocked(next service.Layout, changes ...board.Change) error {
	for _, e := range p.layout {
		if !next.Has(e.Key) {
			changes = append(changes, board.Change{Key: e.Key})
		}
	}
	for _, e := range next {
		if !slices.Contains(p.layout, e) {
			changes = append(changes, board.Change{Key: e.Key, Kind: p.kind, Body: e.Encode(), Offers: offers(e.Bodies)})
		}
	}
	err := p.boards.Apply(changes)
	if err == nil {
		p.layout = next
	}
	return err
}

// offers names each reason that other nodes have to send traffic to these instances.
func offers(bodies []service.Body) (all []string) {
	for _, b := range bodies {
		endpoint := fmt.Sprintln(b.Key(), b.Name, b.Addr, b.Host, b.Port, b.UDP)
		if b.Wanted() {
			all = append(all, endpoint)
		}
		if b.Wanted() || b.State == service.Failing && !b.ZeroWeight {
			all = append(all, "fail-open "+endpoint)
		}
	}
	return all
}

// earlierLocked returns the instances of the previous process for as long as the gossiped state shows them.
func (p *Publisher) earlierLocked() map[string]service.Body {
	old := slices.DeleteFunc(slices.Clone(p.boards.Snapshot().Of(p.self)), func(s board.Shown) bool {
		return !s.Old || s.Kind != p.kind
	})
	if len(old) == 0 {
		p.earlier = nil
	} else if p.earlier == nil {
		p.earlier = make(map[string]service.Body)
		for _, s := range old {
			bodies, _ := service.DecodeEntry(s.Body) // an unreadable entry has no state to continue from
			for _, b := range bodies {
				p.earlier[b.Key()] = b
			}
		}
	}
	return p.earlier
}
