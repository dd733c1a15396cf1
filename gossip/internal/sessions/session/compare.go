package session

import (
	"maps"
	"slices"
	"time"
)

// A replica misses changes while it is paused or its link to the owner is cut. So while an owner is down, each replica
// compares versions with the current replicas of its shards, and the newer copy goes to the other side. A release does
// not wait for the answers: the other replica may be down too.

const compareAgain = time.Second

// comparison is the progress of that exchange during one absence of an owner.
type comparison struct {
	next     time.Time
	replicas map[string]*member // at the last round
	offers   map[offer]offerState
}

// offer is a copy whose version was sent to a replica.
type offer struct {
	replica string
	run     uint64
	shard   int
	version uint64
}

type offerState uint8

const (
	unanswered offerState = iota
	wanted                // the replica lacks the copy
	settled               // it has the copy, or runs a release that takes none
)

// comparable reports whether each of the owner's shards is exactly one version from that run, and not a merge.
func (o *owner) comparable(run uint64) bool {
	return o != nil && o.run == run && (o.loss == nil || o.loss.exact)
}

// awaited reports whether the owner is down, and its sessions are not released yet.
func (o *owner) awaited() bool { return !o.gone.IsZero() && o.loss == nil }

// forwards reports whether this node must keep the owner's replicas complete in its place.
func (c *Copies) forwards(name string, o *owner, replicas *Placement) bool {
	if c.leaving { // it judges no owner any more
		return o.loss == nil && !replicas.Up(name)
	}
	return o.awaited()
}

// Compare returns the messages that are due: versions without content, and the copies that replicas have asked for.
func (c *Copies) Compare(now time.Time, replicas *Placement) (out []Out) {
	for _, name := range c.Owners() {
		o := c.owners[name]
		p := &o.comparison
		if !c.forwards(name, o, replicas) {
			*p = comparison{}
			continue
		}
		if now.Before(p.next) && maps.Equal(p.replicas, replicas.up) {
			continue
		}
		if p.offers == nil {
			p.offers = map[offer]offerState{}
		}
		// A replica that is down may return without its disk.
		maps.DeleteFunc(p.offers, func(key offer, _ offerState) bool { return !replicas.Up(key.replica) })
		p.next, p.replicas = now.Add(compareAgain), replicas.up
		for run, shards := range o.runs {
			out = append(out, c.compareRun(name, run, shards, replicas)...)
		}
	}
	return out
}

func (c *Copies) compareRun(name string, run uint64, shards map[int]Copy, replicas *Placement) (out []Out) {
	offers := c.owners[name].comparison.offers
	versions, copies := map[string][]Copy{}, map[string][]Copy{}
	for _, shard := range sorted(shards) {
		for _, other := range replicas.Of(shard.Page, name) {
			switch key := (offer{other, run, shard.Page, shard.Version}); {
			case other == c.self:
			case offers[key] == unanswered:
				offers[key] = unanswered // Update accepts answers only to offers that exist
				versions[other] = append(versions[other], Copy{Page: shard.Page, Version: shard.Version})
			case offers[key] == wanted:
				copies[other] = append(copies[other], shard)
			}
		}
	}
	for _, other := range slices.Sorted(maps.Keys(versions)) {
		for _, part := range inLetters(versions[other]) {
			out = append(out, Out{other, Letter{Compare: &Handed{Owner: name, Run: run, Copies: part}}})
		}
	}
	for _, other := range slices.Sorted(maps.Keys(copies)) {
		out = append(out, forward(other, name, run, copies[other])...)
	}
	return out
}

// Newer answers a request. A shard of which this node has no newer version comes back empty, with version 0. Taken
// lists the shards that this node wants, and with their version those that a later run has superseded.
func (c *Copies) Newer(from string, request *Handed, sender Flags) (out []Out) {
	o := c.owners[request.Owner]
	reliable := o.comparable(request.Run) && !o.seen.IsZero() // the store does not record which shards are merges
	shards := make([]Copy, len(request.Copies))
	for i, theirs := range request.Copies {
		if shards[i].Page = theirs.Page; reliable && o.pages[theirs.Page].Version > theirs.Version {
			shards[i] = o.pages[theirs.Page]
		}
	}
	parts, _ := inRound(shards) // the rest is requested again
	offered := request.Copies
	for _, part := range parts {
		answer := &Handed{Owner: request.Owner, Run: request.Run, Copies: part}
		for _, theirs := range offered[:len(part)] {
			if o.superseded(request.Run, theirs) {
				answer.Taken = append(answer.Taken, Taken{Page: theirs.Page, Version: theirs.Version})
			} else if o.wants(request.Run, theirs, sender) {
				answer.Taken = append(answer.Taken, Taken{Page: theirs.Page})
			}
		}
		out, offered = append(out, Out{from, Letter{Newer: answer}}), offered[len(part):]
	}
	return out
}

// Update applies an answer, and returns the copies that it asks for.
func (c *Copies) Update(from string, answer *Handed) []Out {
	o := c.owners[answer.Owner]
	if o == nil || o.loss != nil {
		return nil
	}
	lacks := map[int]bool{}
	for _, taken := range answer.Taken {
		if taken.Version == 0 {
			lacks[taken.Page] = true
		} else {
			c.dropSuperseded(answer.Owner, answer.Run, taken)
		}
	}
	var send []Copy
	for run, shards := range o.runs {
		if run != answer.Run {
			continue
		}
		for _, theirs := range answer.Copies {
			ours, known := shards[theirs.Page]
			key := offer{from, run, theirs.Page, ours.Version}
			if state, offered := o.comparison.offers[key]; !known || !offered || state != unanswered {
				continue
			}
			if lacks[theirs.Page] {
				o.comparison.offers[key], send = wanted, append(send, ours)
				continue
			}
			ordered := Position{Run: run, Version: ours.Version}.ordered(Position{Run: run, Version: theirs.Version})
			if ordered && theirs.Version > ours.Version {
				shards[theirs.Page], key.version = theirs, theirs.Version
				c.changed(answer.Owner, theirs.Page)
			}
			o.comparison.offers[key] = settled
		}
	}
	return forward(from, answer.Owner, answer.Run, send)
}

// dropSuperseded deletes a copy whose successor another replica has.
func (c *Copies) dropSuperseded(name string, run uint64, shard Taken) {
	o := c.owners[name]
	if ours, found := o.copyOf(run, shard.Page); !found || ours.Version != shard.Version {
		return
	}
	if o.comparable(run) {
		delete(o.pages, shard.Page)
	}
	o.dropEarlier(shard.Page, func(e *earlierRun) bool { return e.run == run })
	c.changed(name, shard.Page)
}
