package session

import "slices"

// shard is a page as its owner holds it. A session and its release share a shard, so a replica or the disk never sees
// the one end without the other beginning. The three lists are in order of version.
type shard struct {
	version uint64
	open    []*entry
	ended   []*queued
	gone    []tombstone
	floor   uint64 // tombstones up to this version are forgotten

	endedBytes     int
	dirty, unsaved bool // listed in the Table's field of that name
}

type tombstone struct {
	Key
	version uint64
}

// Key identifies a release. In Delta.Gone, epoch 0 stands for the open session of that ID.
type Key struct {
	ID    string
	Epoch uint64
}

// Delta is what changed in a shard after version From. With From 0 it is the whole shard.
type Delta struct {
	Copy
	From uint64
	Gone []Key
}

// change returns a shard with its next version.
func (t *Table) change(page int) *shard {
	sh := t.shards[page]
	if sh == nil {
		sh = &shard{}
		t.shards[page] = sh
	}
	t.version++
	sh.version = t.version
	if !sh.dirty {
		sh.dirty, t.dirty = true, append(t.dirty, page)
	}
	if !sh.unsaved {
		sh.unsaved, t.unsaved = true, append(t.unsaved, page)
	}
	return sh
}

// Versions returns the current version of each session's shard, if that has ever changed.
func (t *Table) Versions(ids []string) []Taken {
	versions := make([]Taken, 0, len(ids))
	for _, id := range ids {
		page := PageOf(id)
		if sh := t.shards[page]; sh != nil {
			versions = append(versions, Taken{Page: page, Version: sh.version})
		}
	}
	return versions
}

// removed records a removal, unless the whole shard is by now shorter than the list of removals.
func (sh *shard) removed(key Key) {
	if len(sh.gone) < len(sh.open)+len(sh.ended) {
		sh.gone = append(sh.gone, tombstone{key, sh.version})
		return
	}
	sh.gone, sh.floor = nil, sh.version
}

func without[T comparable](list []T, item T) []T {
	i := slices.Index(list, item)
	return slices.Delete(list, i, i+1)
}

// after returns the end of a list, from the first item above a version.
func after[T any](list []T, from uint64, version func(T) uint64) []T {
	i := len(list)
	for i > 0 && version(list[i-1]) > from {
		i--
	}
	return list[i:]
}

// delta fills d, reusing its slices, with what brings a copy at version from up to date.
func (t *Table) delta(d *Delta, page int, from uint64) {
	sh := t.shards[page]
	if from < sh.floor {
		from = 0
	}
	d.Page, d.Version, d.From = page, sh.version, from
	d.Sessions, d.Ended, d.Gone = d.Sessions[:0], d.Ended[:0], d.Gone[:0]
	for _, e := range after(sh.open, from, func(e *entry) uint64 { return e.version }) {
		d.Sessions = append(d.Sessions, e.Session)
	}
	for _, q := range after(sh.ended, from, func(q *queued) uint64 { return q.version }) {
		d.Ended = append(d.Ended, q.Release)
	}
	if from > 0 {
		for _, gone := range after(sh.gone, from, func(t tombstone) uint64 { return t.version }) {
			d.Gone = append(d.Gone, gone.Key)
		}
	}
}

// apply returns the copy after a delta. It reuses the copy's slices and does not keep the delta's.
func (c Copy) apply(d *Delta) Copy {
	c.Page, c.Version = d.Page, d.Version
	if d.From == 0 {
		c.Sessions, c.Ended = append([]Session(nil), d.Sessions...), append([]Release(nil), d.Ended...)
		return c
	}
	for _, key := range d.Gone {
		tag := tagOf(key.ID)
		if key.Epoch == 0 {
			if i := indexOf(c.Sessions, key.ID, tag); i >= 0 {
				c.Sessions = slices.Delete(c.Sessions, i, i+1)
			}
		} else if i := indexOfRelease(c.Ended, key); i >= 0 {
			c.Ended = slices.Delete(c.Ended, i, i+1)
		}
	}
	had := len(c.Sessions)
	c.Sessions = slices.Grow(c.Sessions, len(d.Sessions))
	for _, s := range d.Sessions {
		if i := indexOf(c.Sessions[:had], s.ID, s.tag); i >= 0 {
			c.Sessions[i] = s
		} else {
			c.Sessions = append(c.Sessions, s)
		}
	}
	c.Ended = union(c.Ended, d.Ended)
	return c
}

func indexOfRelease(releases []Release, key Key) int {
	for i := range releases {
		if s := &releases[i].Session; s.Epoch == key.Epoch && s.ID == key.ID {
			return i
		}
	}
	return -1
}

// union appends the releases that are missing from a list.
func union(releases, more []Release) []Release {
	had := len(releases)
	for i := range more {
		if indexOfRelease(releases[:had], more[i].Key()) < 0 {
			releases = append(releases, more[i])
		}
	}
	return releases
}

// Again has a page told again.
func (t *Table) Again(page int) { t.change(page) }

// HasDirty says whether Dirty has something to return.
func (t *Table) HasDirty() bool { return len(t.dirty) > 0 }

// Dirty returns the pages that have changed since the last call.
func (t *Table) Dirty() []int {
	pages := t.dirty
	for _, page := range pages {
		t.shards[page].dirty = false
	}
	t.dirty = nil
	return pages
}
