package session

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func copyOf(id string, version uint64) Copy {
	return Copy{Page: PageOf(id), Version: version, Sessions: []Session{{ID: id, Epoch: 1, TTL: time.Minute, tag: tagOf(id)}}}
}

func checkOf(pages ...Copy) *Letter {
	l := &Letter{Run: 1, Check: true, Count: len(pages)}
	for _, page := range pages {
		l.Sum ^= sumOf(page.Page, page.Version)
	}
	return l
}

// recalled returns the sessions that a replica gives back to n3 after n3 has lost its disk.
func recalled(c *Copies, now time.Time) (ids []string) {
	c.Up(now, "n3", 2)
	for _, out := range c.Recall(now, new(Placement).With([]string{c.self, "n3"}, nil)) {
		for _, page := range out.Letter.Recall {
			for _, s := range page.Sessions {
				ids = append(ids, s.ID)
			}
		}
	}
	slices.Sort(ids)
	return ids
}

// The owner gets the acknowledgement of "new" after it has begun to resynchronize, so it does not send that again.
func TestResynchronizationKeepsAcknowledgedShards(t *testing.T) {
	old, stale, fresh := copyOf("old", 1), copyOf("stale", 2), copyOf("new", 3)
	resend := &Letter{Run: 1, Whole: true, Copies: []Copy{old}}
	for name, tc := range map[string]struct {
		then []*Letter
		want []string
	}{
		"before the next checksum":      {nil, []string{"new", "old", "stale"}},
		"after a checksum that differs": {[]*Letter{checkOf(old, fresh)}, []string{"new", "old", "stale"}},
		"after one that matches": {
			[]*Letter{{Run: 1, Whole: true, Copies: []Copy{old, fresh}}, checkOf(old, fresh)}, []string{"new", "old"}},
		"if the owner counts on all": {[]*Letter{checkOf(old, stale, fresh)}, []string{"new", "old", "stale"}},
	} {
		c := NewCopies("n1", newTable("n1"), 0)
		for _, l := range append([]*Letter{{Run: 1, Copies: []Copy{old, stale, fresh}}, resend}, tc.then...) {
			c.Take("n3", 1, l)
		}
		if got := recalled(c, time.Now()); !slices.Equal(got, tc.want) {
			t.Errorf("%s: the replica returns %q, want %q", name, got, tc.want)
		}
	}
}

// New members displace both replicas of a shard before its owner has heard of them.
func TestDisplacedShardOutlivesTheHandover(t *testing.T) {
	grown := new(Placement).With([]string{"n1", "n2", "n3", "n4", "n5"}, nil)
	id := "u"
	for i := 0; slices.Contains(grown.Of(PageOf(id), "n3"), "n1"); i++ {
		id = fmt.Sprint("u", i)
	}
	for _, tc := range []struct {
		after time.Duration
		back  bool // the new members leave again
		want  int
	}{{keepSurplus - time.Second, false, 1}, {keepSurplus + time.Second, false, 0}, {keepSurplus + time.Second, true, 1}} {
		c, now := NewCopies("n1", newTable("n1"), 0), time.Now()
		c.Take("n3", 1, &Letter{Run: 1, Copies: []Copy{copyOf(id, 1)}})
		if c.Displace(now, grown); c.Find(id) != nil {
			t.Error("a displaced shard, which gets no updates, answers a lookup")
		}
		if tc.back {
			c.Displace(now, new(Placement).With([]string{"n1", "n3"}, nil))
		}
		now = now.Add(tc.after)
		c.Up(now, "n3", 1)
		if got := recalled(c, now); len(got) != tc.want {
			t.Errorf("%+v: the replica returns %q", tc, got)
		}
	}
}
