package peers

import (
	"cmp"
	"math"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/memberlist"
)

// entry is a name that memberlist may hold. A simulation has millions, so it has only what every member needs, and the
// fields are ordered to leave no padding.
type entry struct {
	name    string
	addr    netip.AddrPort // as memberlist holds and compares it; while gone, where it last said that it is alive
	trips   roundTrips
	trouble *trouble // nil stands for the zero value; use troubles and edit

	aliveAt uint32 // highest incarnation at which it said that it is alive, since it last joined
	toldAt  uint32 // incarnation of the last alive message passed to the core; 0 = pass the next
	life    uint32 // of its process, as it said last; 0 if it did not
	agent   bool   // it is a heartbeat node
	plain   bool   // it is a plain memberlist; neither is set before it has joined, or for this node itself
	watch   bool   // it accepts a connection that stays open
	doubted bool   // it is failed here, though memberlist still holds it: another process may have its address
}

// trouble is the state of a name that is not held, or that was accused.
type trouble struct {
	since    stamp      // when it was given up, or admitted without having joined; 0 while held
	gone     *departure // nil while held
	returned stamp      // when it last came back after a failure
	rumour
}

// departure is how a member was given up.
type departure struct {
	failedAt   time.Time // zero after a leave
	leftAt     time.Time // zero after a failure
	remindedAt time.Time // when an accuser was last told of the leave
	forgotten  bool      // the view no longer has the member

	last *memberlist.Node // of a failed member; memberlist drops it soon
}

// troubles returns a copy of the entry's trouble.
func (e *entry) troubles() trouble {
	if e.trouble == nil {
		return trouble{}
	}
	return *e.trouble
}

// edit returns the entry's trouble for writing.
func (e *entry) edit() *trouble {
	if e.trouble == nil {
		e.trouble = new(trouble)
	}
	return e.trouble
}

// held reports whether memberlist lists the member as alive or suspect.
func (e *entry) held() bool { return e.troubles().since == 0 }

// entries is sorted by name. A map would take up to twice the space for each name.
type entries []*entry

func (s entries) search(name string) (int, bool) {
	return slices.BinarySearchFunc(s, name, func(e *entry, name string) int { return strings.Compare(e.name, name) })
}

// get returns the entry of a name, or nil.
func (s entries) get(name string) *entry {
	if i, found := s.search(name); found {
		return s[i]
	}
	return nil
}

// add inserts a new name, which is not held yet.
func (s *entries) add(name string, now time.Time) *entry {
	i, _ := s.search(name)
	e := &entry{name: name, trouble: &trouble{since: stampOf(now)}}
	*s = insert(*s, i, e)
	return e
}

// insert grows a full slice only to the allocator's next size. An insertion takes linear time anyway.
func insert(s []*entry, i int, e *entry) []*entry {
	if len(s) == cap(s) {
		s = append(slices.Grow([]*entry(nil), len(s)+1), s...)
	}
	return slices.Insert(s, i, e)
}

func (s *entries) remove(name string) {
	if i, found := s.search(name); found {
		*s = slices.Delete(*s, i, i+1)
	}
}

// stamp is a time in a third of the space of a time.Time. It is 0 for never.
type stamp time.Duration

// epoch has a monotonic reading, which stamps keep.
var epoch = time.Now()

// stampOf keeps differences exact, so that a replay does not depend on when the process began.
func stampOf(t time.Time) stamp { return cmp.Or(stamp(t.Sub(epoch)), 1) }

// age is the time since the stamp, or the longest duration for never.
func (s stamp) age(now time.Time) time.Duration {
	if s == 0 {
		return math.MaxInt64
	}
	return time.Duration(stampOf(now) - s)
}
