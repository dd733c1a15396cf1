package session

import (
	"maps"
	"slices"
	"time"
)

// Batch is the records of one commit. Replaying all batches in order rebuilds a node's table and copies.
type Batch struct {
	encoder
	chunks [][]byte
	// Items counts records and their entries. Compared with what is live, it shows how much of a store is obsolete.
	Items int
}

// chunkSize is small because an append rewrites the store's last leaf, with the chunks that are in it.
const chunkSize = 28 << 10

func (b *Batch) add(r *record) {
	b.Items += r.items()
	if b.put(r); len(b.buf) >= chunkSize {
		b.chunks, b.buf = append(b.chunks, b.buf), make([]byte, 0, chunkSize+4<<10)
	}
}

func (r *record) items() int {
	return 1 + len(r.Sessions) + len(r.Ended) + len(r.Gone) + len(r.revoked)
}

// Chunks returns the records, in pieces that Replay reads one at a time.
func (b *Batch) Chunks() [][]byte {
	if len(b.buf) == 0 {
		return b.chunks
	}
	return append(b.chunks, b.buf)
}

// unsaved is what has changed in the copies since the last batch.
type unsaved struct {
	batch Batch
	whole map[shardOf]bool // to be written in full, after batch
}

type shardOf struct {
	owner string
	page  int
}

// maxUnsavedItems bounds the deltas that wait for a slow disk. Further changes only mark their shard.
const maxUnsavedItems = 1 << 18

// changed has a shard of an owner written in full.
func (c *Copies) changed(name string, page int) {
	if c.unsaved != nil {
		c.unsaved.whole[shardOf{name, page}] = true
	}
}

// changing must be called before shards of an owner are moved or removed in bulk.
func (c *Copies) changing(name string, pages map[int]Copy) {
	for page := range pages {
		c.changed(name, page)
	}
}

// received has a delta written that was applied to o.pages.
func (c *Copies) received(name string, o *owner, d *Delta) {
	switch u := c.unsaved; {
	case u == nil:
	case u.batch.Items > maxUnsavedItems:
		c.changed(name, d.Page)
	default:
		u.batch.add(&record{Delta: *d, kind: copiedShard, owner: name, run: o.run, process: o.process})
	}
}

// Unsaved reports whether Changes has something to return.
func (c *Copies) Unsaved() bool {
	return c.unsaved != nil && (len(c.own.unsaved) > 0 || c.unsaved.batch.Items > 0 || len(c.unsaved.whole) > 0)
}

// Live is the number of items that a snapshot would have.
func (c *Copies) Live() int {
	n := len(c.own.shards) + c.own.Len() + c.own.Backlog() + len(c.merged.shards) + len(c.merged.sessions)
	for _, o := range c.owners {
		for _, copies := range o.runs {
			for _, page := range copies {
				n += 1 + len(page.Sessions) + len(page.Ended)
			}
		}
	}
	for _, r := range c.revoked {
		n += len(r.releases)
	}
	return n
}

// MarkSaved starts tracking changes from the current state.
func (c *Copies) MarkSaved() {
	t := c.own
	for _, page := range t.unsaved {
		t.shards[page].unsaved = false
	}
	t.unsaved, t.saved = nil, t.version
	c.unsaved = &unsaved{whole: map[shardOf]bool{}}
}

// Committed records that the disk has the table up to that version.
func (t *Table) Committed(version uint64) { t.durable = version }

// Version counts the changes to the table.
func (t *Table) Version() uint64 { return t.version }

// Changes returns what has changed in the table and the copies since the last batch.
func (c *Copies) Changes() *Batch {
	b := &c.unsaved.batch
	for of := range c.unsaved.whole {
		c.saveShard(b, of, true)
	}
	var r record
	for _, page := range c.own.unsaved {
		c.own.delta(&r.Delta, page, c.own.saved)
		b.add(&r)
	}
	c.MarkSaved()
	return b
}

// Snapshot returns a batch that replaces all earlier ones.
func (c *Copies) Snapshot() *Batch {
	b := &Batch{}
	for name, o := range c.owners {
		var saved [Pages]bool
		for _, shards := range o.runs {
			for page := range shards {
				if !saved[page] {
					saved[page] = true
					c.saveShard(b, shardOf{name, page}, false)
				}
			}
		}
	}
	for name, r := range c.revoked {
		for part := range slices.Chunk(slices.Collect(maps.Keys(r.releases)), mostTold) {
			b.add(&record{kind: revocations, owner: name, revoked: part, at: millis(r.at)})
		}
	}
	for r := range c.merged.records {
		b.add(r)
	}
	var r record
	for page := range c.own.shards {
		c.own.delta(&r.Delta, page, 0)
		b.add(&r)
	}
	c.MarkSaved()
	return b
}

// saveShard writes all copies of a shard. An empty one with version 0 deletes what earlier batches have.
func (c *Copies) saveShard(b *Batch, of shardOf, deletions bool) {
	o := c.owners[of.owner]
	if o == nil {
		o = &owner{}
	}
	current := o.pages[of.page]
	if o.loss != nil && o.loss.has[of.page] == c.self {
		current = Copy{} // its releases are in this node's own queue
	}
	save := func(kind recordKind, run uint64, shard Copy) {
		shard.Page = of.page
		r := record{Copy: shard, kind: kind, run: run, owner: of.owner, process: o.process}
		if deletions || !r.deletes() {
			b.add(&r)
		}
	}
	if !o.comparable(o.run) { // after a restart, neither o.run nor the owner's deltas may apply to it
		save(copiedShard, o.run, Copy{})
		save(earlierShard, o.runOf(of.page), current)
		return
	}
	save(copiedShard, o.run, current)
	kind := earlierShard
	for _, e := range o.earlier {
		if shard, ok := e.shards[of.page]; ok {
			save(kind, e.run, shard)
			kind = furtherShard
		}
	}
	if kind == earlierShard {
		save(kind, 0, Copy{})
	}
}

func (r *record) deletes() bool { return r.Version == 0 && len(r.Sessions)+len(r.Ended) == 0 }

// Replay rebuilds a node's state from its stored batches.
type Replay struct {
	own     map[int]Copy
	owners  map[string]*owner
	revoked map[string]*revoked
	merged  merged
	Items   int
}

// NewReplay returns the state of an empty store.
func NewReplay() *Replay {
	return &Replay{own: map[int]Copy{}, owners: map[string]*owner{}, revoked: map[string]*revoked{}, merged: newMerged()}
}

// Incomplete notes that some chunks could not be read, so replicas must return even the copies that were merged.
func (p *Replay) Incomplete() { p.merged = newMerged() }

// Read applies the next chunk.
func (p *Replay) Read(chunk []byte) error {
	return eachRecord(chunk, func(r *record) {
		p.Items += r.items()
		switch r.kind {
		case ownShard:
			p.own[r.Page] = p.own[r.Page].apply(&r.Delta)
		case copiedShard, earlierShard, furtherShard:
			p.readCopy(r)
		case revocations:
			addRevoked(p.revoked, r.owner, time.UnixMilli(int64(r.at)), r.revoked)
		case mergedShard:
			p.merged.add(r)
		case noRevocations:
			delete(p.revoked, r.owner)
		}
	})
}

func (p *Replay) readCopy(r *record) {
	o := p.owners[r.owner]
	if o == nil {
		o = newOwner(0)
		p.owners[r.owner] = o
	}
	if r.kind == earlierShard {
		o.dropEarlier(r.Page, func(*earlierRun) bool { return true })
	}
	switch {
	case r.kind == copiedShard && r.deletes():
		delete(o.pages, r.Page)
	case r.kind == copiedShard:
		o.pages[r.Page], o.run, o.process = o.pages[r.Page].apply(&r.Delta), r.run, r.process
	case !r.deletes():
		o.keepEarlier(r.run, Copy{}.apply(&r.Delta))
		o.process = r.process
	}
}

// Restore adds the replayed state to a node's. It returns the owners of the copies that this includes.
func (c *Copies) Restore(now time.Time, p *Replay) (owners []string) {
	for number, page := range p.own {
		for _, s := range page.Sessions {
			c.own.TakeBack(now, s) // also above a lowered limit: they were accepted once
		}
		for _, r := range page.Ended {
			c.own.Enqueue(now, r)
		}
		delete(p.own, number)
	}
	for name, o := range p.owners {
		if c.owners[name] == nil && !o.empty() {
			c.owners[name] = o
			owners = append(owners, name)
		}
	}
	for r := range p.merged.records {
		c.merged.add(r)
	}
	maps.Copy(c.revoked, p.revoked)
	return owners
}
