package service

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"heartbeat/gossip/internal/base/pack"
)

const (
	// MaxInstances is the number of instances that one node may have.
	MaxInstances = 512
	// MaxEntries is the number of entries in a node's gossiped state, which services share with other capabilities.
	MaxEntries = 63
	// budget is how many of them a node with more than MaxEntries instances may use.
	budget = 52
)

// ErrLimit means that a node has no room for an instance.
var ErrLimit = errors.New("the node's service limit is reached")

// Layout assigns a node's instances to gossiped entries. While there is room, an instance has an entry to itself.
// The others share pages. Exported methods leave their receiver unchanged.
type Layout []*Entry

// Entry is one gossiped entry. It is immutable.
type Entry struct {
	Key         string
	Bodies      []Body
	single      []byte // the encoded entry, unless it is a page
	definitions []byte // of a page
}

// Encode returns the entry as it is gossiped.
func (e *Entry) Encode() []byte {
	if e.single != nil {
		return e.single
	}
	return encodePage(e.Bodies, e.definitions)
}

// SingleKey is the key of the entry that an instance has to itself.
func SingleKey(id string) string { return "service " + id }

// PageKey is the key of a page. Pages are numbered from 0 to MaxEntries.
func PageKey(n int) string { return "service page " + strconv.Itoa(n) }

// Put adds or replaces a valid instance, using at most room entries. If only the instance's state changes and room is
// at least len(l), it cannot fail.
func (l Layout) Put(b Body, room int) (Layout, error) {
	at, index := l.find(b.Key())
	count := 0
	for _, e := range l {
		count += len(e.Bodies)
	}
	if at < 0 {
		count++
	}
	if count > MaxInstances {
		return nil, fmt.Errorf("%w: a node can have %d instances; remove one first", ErrLimit, MaxInstances)
	}
	if count > MaxEntries {
		room = min(room, budget)
	}
	if len(l) < room || at >= 0 && len(l[at].Bodies) == 1 {
		if single := encodeSingle(b); single != nil {
			return append(l.Remove(b.Key()), &Entry{Key: SingleKey(b.Key()), Bodies: []Body{b}, single: single}).Shrink(room)
		}
	}
	if at >= 0 && l[at].single == nil {
		page, fits := *l[at], true
		page.Bodies = slices.Clone(page.Bodies)
		page.Bodies[index] = b
		if !bytes.Equal(pack.Encode(b.definition()), pack.Encode(l[at].Bodies[index].definition())) {
			page.definitions, fits = packDefinitions(page.Bodies)
		}
		if fits {
			return slices.Replace(slices.Clone(l), at, at+1, &page), nil
		}
	}
	return l.Remove(b.Key()).pack(b).Shrink(room)
}

// encodeSingle returns nil if the instance goes into a page: it is large, or has an address, UDP or a weight of 0.
func encodeSingle(b Body) []byte {
	if b.Host != "" || b.UDP || b.ZeroWeight || len(b.Tags) > maxSingleTags {
		return nil
	}
	single, err := Encode(b)
	if err != nil && b.State.Serves() { // a long warning does not move it into a page
		b.Reason = ""
		single, _ = Encode(b)
	}
	return single
}

// Remove returns the layout without an instance.
func (l Layout) Remove(id string) Layout {
	l = slices.Clone(l)
	at, index := l.find(id)
	if at < 0 {
		return l
	}
	if len(l[at].Bodies) == 1 {
		return slices.Delete(l, at, at+1)
	}
	page := &Entry{Key: l[at].Key, Bodies: slices.Delete(slices.Clone(l[at].Bodies), index, index+1)}
	page.definitions, _ = packDefinitions(page.Bodies) // reasonRoom absorbs a slightly worse compression
	l[at] = page
	return l
}

// Shrink moves instances into pages until at most room entries are in use.
func (l Layout) Shrink(room int) (Layout, error) {
	for len(l) > room {
		b, found := l.lastSingle()
		if !found {
			return l.repack(room)
		}
		l = l.Remove(b.Key()).pack(b)
	}
	return l, nil
}

// lastSingle returns the last instance that has an entry to itself.
func (l Layout) lastSingle() (b Body, found bool) {
	for _, e := range slices.Backward(l) {
		if e.single != nil {
			return e.Bodies[0], true
		}
	}
	return Body{}, false
}

// repack fills pages from scratch, which closes the gaps that removals have left.
func (l Layout) repack(room int) (Layout, error) {
	var all []Body
	for _, e := range l {
		all = append(all, e.Bodies...)
	}
	slices.SortFunc(all, func(a, b Body) int { return cmp.Compare(a.Key(), b.Key()) })
	var packed Layout
	for _, b := range all {
		if packed = packed.pack(b); len(packed) > room {
			return nil, fmt.Errorf("%w: %d instances need more than %d bytes after compression; use fewer or shorter tags",
				ErrLimit, len(all), room*MaxBody)
		}
	}
	return packed, nil
}

// pack adds an instance to the emptiest page, or else to a new one. It modifies l.
func (l Layout) pack(b Body) Layout {
	at, most := -1, 0
	for i, e := range l {
		free := definitionRoom(len(e.Bodies)+1) - len(e.definitions)
		if e.single == nil && len(e.Bodies) < maxPerPage && free > most {
			at, most = i, free
		}
	}
	// The emptiest page may be at maxInflated, so the newest is tried as well.
	for _, at := range slices.Compact([]int{at, len(l) - 1}) {
		if at < 0 || l[at].single != nil || len(l[at].Bodies) == maxPerPage {
			continue
		}
		bodies := append(slices.Clone(l[at].Bodies), b)
		if definitions, fits := packDefinitions(bodies); fits {
			l[at] = &Entry{Key: l[at].Key, Bodies: bodies, definitions: definitions}
			return l
		}
	}
	page := &Entry{Key: PageKey(0), Bodies: []Body{b}}
	for n := 1; l.Has(page.Key); n++ {
		page.Key = PageKey(n)
	}
	page.definitions, _ = packDefinitions(page.Bodies) // Validate has checked that it fits
	return append(l, page)
}

// Has reports whether an entry has the key.
func (l Layout) Has(key string) bool {
	return slices.ContainsFunc(l, func(e *Entry) bool { return e.Key == key })
}

func (l Layout) find(id string) (entry, index int) {
	for entry, e := range l {
		for index := range e.Bodies {
			if e.Bodies[index].Key() == id {
				return entry, index
			}
		}
	}
	return -1, -1
}
