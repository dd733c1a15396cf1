package session

import (
	"maps"
	"slices"
	"time"
)

// A replica misses changes while it is paused or its link to the owner is cut. So while an owner is down, each replica
// asks the other replicas of its shards for newer versions. A release does not wait for the answers: the other replica
// may be down too, or run 0.4.0.

const compareAgain = time.Second

// comparison is the progress of that exchange during one absence of an owner.
type comparison struct {
	next     time.Time
	answered map[delivery]bool
}

// comparable reports whether each of the owner's shards is exactly one version from that run, and not a merge.
func (o *owner) comparable(run uint64) bool {
	return o != nil && o.run == run && !o.adopted && (o.loss == nil || o.beforeRun == run)
}

// awaited reports whether the owner is down, and its sessions are not released yet.
func (o *owner) awaited() bool { return !o.gone.IsZero() && o.loss == nil }

// Compare returns the requests that are due. They have shards' versions without their content.
func (c *Copies) Compare(now time.Time, replicas *Placement) (out []Out) {
	for _, name := range c.Owners() {
		o := c.owners[name]
		if !o.awaited() || now.Before(o.comparison.next) {
			continue
		}
		o.comparison.next = now.Add(compareAgain)
		requests := map[string][]Copy{}
		for _, shard := range sorted(o.pages) {
			for _, other := range replicas.Of(shard.Page, name) {
				if other != c.self && !o.comparison.answered[delivery{shard.Page, other}] {
					requests[other] = append(requests[other], Copy{Page: shard.Page, Version: shard.Version})
				}
			}
		}
		for _, other := range slices.Sorted(maps.Keys(requests)) {
			for _, part := range inLetters(requests[other]) {
				out = append(out, Out{other, Letter{Compare: &Handed{Owner: name, Run: o.run, Copies: part}}})
			}
		}
	}
	return out
}

// Newer answers a request. A shard of which this node has no newer version comes back empty, with version 0.
func (c *Copies) Newer(from string, request *Handed) (out []Out) {
	o := c.owners[request.Owner]
	reliable := o.comparable(request.Run) && !o.seen.IsZero() // the store does not record which shards are merges
	shards := make([]Copy, len(request.Copies))
	for i, theirs := range request.Copies {
		if shards[i].Page = theirs.Page; reliable && o.pages[theirs.Page].Version > theirs.Version {
			shards[i] = o.pages[theirs.Page]
		}
	}
	parts, _ := inRound(shards) // the rest is requested again
	for _, part := range parts {
		out = append(out, Out{from, Letter{Newer: &Handed{Owner: request.Owner, Run: request.Run, Copies: part}}})
	}
	return out
}

// Update applies an answer.
func (c *Copies) Update(from string, answer *Handed, replicas *Placement) {
	o := c.owners[answer.Owner]
	if !o.comparable(answer.Run) || !o.awaited() {
		return
	}
	if o.comparison.answered == nil {
		o.comparison.answered = map[delivery]bool{}
	}
	for _, shard := range answer.Copies {
		ours, known := o.pages[shard.Page]
		if !known || !slices.Contains(replicas.Of(shard.Page, answer.Owner), from) {
			continue
		}
		o.comparison.answered[delivery{shard.Page, from}] = true
		if ours.Version > 0 && shard.Version > ours.Version { // version 0 is a merge
			o.pages[shard.Page] = shard
			c.changed(answer.Owner, shard.Page)
		}
	}
}
