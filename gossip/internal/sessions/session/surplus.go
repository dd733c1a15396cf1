package session

import (
	"slices"
	"time"
)

// A replica never deletes a shard at once, because it may hold the last copy: the owner may not have reached the next
// replica yet, or may still count on this one. The shard is marked as surplus instead. It is still released or returned
// if the owner fails, and it is deleted when the owner's checksum or the placement confirms that it is not needed.

// keepSurplus is how long a shard stays after its placement has moved to other members.
const keepSurplus = 10 * time.Second

// markAll starts a full resynchronization. Acknowledgements may cross the message that asks for it, so the owner will
// not necessarily send every shard again.
func (o *owner) markAll(pages map[int]Copy) {
	for page := range pages {
		if _, marked := o.surplus[page]; !marked {
			o.surplus[page] = time.Time{}
		}
	}
}

// matches compares the owner's checksum with the shards, with and without the surplus. A match without the surplus
// deletes it, except for shards that are still waiting for their next replica.
func (c *Copies) matches(name string, o *owner, pages map[int]Copy, l *Letter) bool {
	var all, surplus uint64
	count := len(pages)
	for number, page := range pages {
		all ^= sumOf(number, page.Version)
		if _, marked := o.surplus[number]; marked {
			surplus, count = surplus^sumOf(number, page.Version), count-1
		}
	}
	needed := l.Count == len(pages) && l.Sum == all
	if !needed && (l.Count != count || l.Sum != all^surplus) {
		return false
	}
	for page, until := range o.surplus {
		if !until.IsZero() {
			continue
		}
		if delete(o.surplus, page); !needed {
			delete(pages, page)
			c.changed(name, page)
		}
	}
	return true
}

// Displace marks the shards that a new placement assigns to other members, and unmarks those that it assigns here.
func (c *Copies) Displace(now time.Time, keepers *Placement) {
	if c.learned != nil {
		for name := range keepers.up {
			c.learned.up[name] = true
		}
	}
	for name, o := range c.owners {
		if !keepers.Up(name) || o.loss != nil {
			continue
		}
		for page := range o.pages {
			mine, displaced := slices.Contains(keepers.Of(page, name), c.self), !o.surplus[page].IsZero()
			if mine && displaced {
				delete(o.surplus, page)
			} else if !mine && !displaced {
				o.surplus[page] = now.Add(keepSurplus)
			}
		}
		c.forgetIfEmpty(name, o)
	}
}

// dropDisplaced deletes the displaced shards of a live owner once their time is up.
func (c *Copies) dropDisplaced(now time.Time, name string, o *owner) {
	dropped := false
	for page, until := range o.surplus {
		if !until.IsZero() && now.After(until) {
			delete(o.surplus, page)
			delete(o.pages, page)
			c.changed(name, page)
			dropped = true
		}
	}
	if dropped {
		c.forgetIfEmpty(name, o)
	}
}

func (c *Copies) forgetIfEmpty(name string, o *owner) {
	if o.empty() {
		delete(c.owners, name)
	}
}
