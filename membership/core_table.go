package membership

import (
	"cmp"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"
)

// table holds the rows sorted by name, and counts that every change keeps exact.
// Invariant: counts and digest are what counting the rows would give.
type table struct {
	rows   []*row
	alarms []*row        // the rows with a timer, sorted by byAlarm
	counts [Left + 1]int // by state; counts[0] are pruned names, which are not members
	digest Digest
	via    map[string]string // the relay of each member that only a relay reaches; shared by views, so never written

	awaited      []string // see Awaited
	unlisted     unlisted
	verification verification
	untroubled   trouble // see trouble
}

// members returns the number of names that are members.
func (t *table) members() int { return len(t.rows) - t.counts[0] }

// get returns the row of a name, or nil. An index by name would add a third to the table's size.
func (t *table) get(name string) *row {
	_, r := t.find(name)
	return r
}

// detach gives a row its own trouble, so that it may be written. It passes nil through.
func (t *table) detach(r *row) *row {
	if r != nil && r.trouble == &t.untroubled {
		r.trouble = new(trouble)
	}
	return r
}

// share undoes detach for a row that has nothing to remember.
func (t *table) share(r *row) {
	if r.phase == phaseAlive && !r.fact.local && reflect.ValueOf(r.trouble).Elem().IsZero() {
		r.trouble = &t.untroubled
	}
}

// find returns where the name is or would be, and its row or nil.
func (t *table) find(name string) (int, *row) {
	i, r := t.search(name)
	return i, t.detach(r)
}

// peek is get for a row that is only read.
func (t *table) peek(name string) *row {
	_, r := t.search(name)
	return r
}

func (t *table) search(name string) (int, *row) {
	i, ok := slices.BinarySearchFunc(t.rows, name, func(r *row, name string) int {
		return strings.Compare(r.fact.name, name)
	})
	if !ok {
		return i, nil
	}
	return i, t.rows[i]
}

// insert adds a row for a name that is not a member yet at the index that find gave.
func (t *table) insert(i int, name string) *row {
	r := &row{fact: &fact{name: name}, due: never, hash: hashName(name), trouble: new(trouble)}
	t.rows = slices.Insert(t.rows, i, r)
	t.tally(r, +1)
	return r
}

func (t *table) remove(r *row) {
	t.tally(r, -1)
	t.arm(r, never)
	i, _ := t.find(r.fact.name)
	t.rows = slices.Delete(t.rows, i, i+1)
}

// oldest returns the matching row that has been in its state longest, or nil. It costs O(n).
func (t *table) oldest(meant func(*row) bool) (oldest *row) {
	for _, r := range t.rows {
		if meant(r) && (oldest == nil || r.fact.since < oldest.fact.since) {
			oldest = r
		}
	}
	return oldest
}

// tally adds r to the counts, or takes it out.
func (t *table) tally(r *row, by int) {
	t.counts[r.fact.state] += by
	if r.phase.counts() {
		t.digest.Held += by
		t.digest.Sum += uint64(by) * r.print
	}
}

// never is the due time of a row without a timer.
const never = math.MaxInt64

// arm replaces r's timer. A due time of never cancels it.
func (t *table) arm(r *row, due time.Duration) {
	if i, armed := slices.BinarySearchFunc(t.alarms, r, byAlarm); armed {
		t.alarms = slices.Delete(t.alarms, i, i+1)
	}
	if r.due = due; due != never {
		i, _ := slices.BinarySearchFunc(t.alarms, r, byAlarm)
		t.alarms = slices.Insert(t.alarms, i, r)
	}
}

// byAlarm orders rows by due time and then by name, so that the order does not depend on when timers were set.
func byAlarm(a, b *row) int {
	return cmp.Or(cmp.Compare(a.due, b.due), strings.Compare(a.fact.name, b.fact.name))
}
