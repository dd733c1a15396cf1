package lead

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
)

// Limits of the voters' table.
const (
	MaxLeads  = 256
	MaxName   = 64 // bytes of a lead's name
	MaxClaims = 64 // in one message
)

// DefaultLease is how long a leader may act without a renewal, unless configured otherwise. MinLease and MaxLease bound
// the configured value.
const (
	DefaultLease = 10 * time.Second
	MinLease     = 3 * time.Second
	MaxLease     = 10 * time.Minute
)

// Bounds of what a candidate may ask for.
const (
	MinOwnLease = time.Second
	MaxPriority = 255
	MinPreempt  = time.Second
	MaxPreempt  = time.Hour
)

// End says how a leader gave up its lease. Earlier releases send 0. The numbers are stored.
type End uint8

// The ways to give up a lease.
const (
	Expired   End = iota + 1 // the work may not have stopped
	Released                 // the work has stopped
	Completed                // the work is done, and no successor is expected
	Unfenced                 // the work never started, because the previous leader could not be fenced
)

// CheckName validates the name of a lead, which is used in paths, environment variables and DNS.
func CheckName(name string) error {
	if name == "" || len(name) > MaxName {
		return fmt.Errorf("the name of a lead has 1 to %d letters, digits, '-' or '_', not %d", MaxName, len(name))
	}
	for _, c := range []byte(name) {
		if (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && c != '-' && c != '_' {
			return fmt.Errorf("the name of a lead has letters, digits, '-' and '_' only, not %q", c)
		}
	}
	return nil
}

// Row is the replicated state of one lead. The holder counts its lease from Stamp, so a stale row can only understate
// the time that it has left.
type Row struct {
	//lint:ignore U1000 The codec looks for it: the struct is written as an array.
	_struct bool `codec:",toarray"`
	Node    string
	Number  uint64 // of the holder's attempt; 0: released
	Term    uint64 // the fencing token; grows with each holder
	Stamp   int64  // the holder's own clock when it asked for this renewal

	Lease     time.Duration // of this renewal; 0: the table's
	Extra     time.Duration // by how much an earlier, longer grant outlasts this renewal
	Priority  int
	Previous  string // the leader before Node
	Clean     bool   // Previous stopped its work and released the lead; without a Previous, see Unfenced
	End       End    // once Number is 0
	Forgotten bool   // an operator has removed the lead from lists

	Fencing bool  // Node has not reported that it has fenced its predecessors
	Backlog Names // the leaders before Previous that nobody has fenced; see fence.go
	Guarded bool  // Node or an earlier leader fences its predecessors
	Defers  bool  // only an earlier one does, so Node leaves its predecessors to the next
}

// Claim is a node's request to acquire, renew or release a lead, or to write its record.
type Claim struct {
	//lint:ignore U1000 The codec looks for it: the struct is written as an array.
	_struct bool `codec:",toarray"`
	Lead    string
	Node    string
	Number  uint64
	Term    uint64 // 0: the node does not know that it has the lead
	Stamp   int64
	Wait    time.Duration // extra delay before the node acquires a free lead
	Free    bool          // release the lead
	To      string        // the preferred successor, if any

	// The Raft leader fills in the next fields: the row that it saw expire, and the new term.
	Take     bool
	SeenTerm uint64
	Seen     int64  // a holder sends the last renewal that it knows of here
	Next     uint64 // the term if it succeeds
	Wall     int64  // the time of day, in Unix milliseconds

	Terms Terms
	Deaf  bool // the node gets no answers
	End   End  // with Free
	Write *Write

	Fencing bool // see Row
	Failed  bool // with Free: the work has failed; see history.go
	Slow    bool // the node's answers come too late for its lease; Apply ignores it
}

// Terms are a candidate's conditions for a lead. All but the zero value need a sealed group.
type Terms struct {
	//lint:ignore U1000 The codec looks for it: the struct is written as an array.
	_struct  bool          `codec:",toarray"`
	Lease    time.Duration // 0: the table's
	Priority int           // the highest gets a free lead first
	Preempt  time.Duration // after waiting so long, a leader of lower priority is asked to hand over; 0: never
	Eligible bool          // no grant without an eligible set
}

// Check validates the terms.
func (t Terms) Check() error {
	switch {
	case t.Lease != 0 && (t.Lease < MinOwnLease || t.Lease > MaxLease):
		return fmt.Errorf("a lease of %v is out of range: use %v to %v", t.Lease, MinOwnLease, MaxLease)
	case t.Priority < 0 || t.Priority > MaxPriority:
		return fmt.Errorf("a priority of %d is out of range: use 0 to %d", t.Priority, MaxPriority)
	case t.Preempt != 0 && (t.Preempt < MinPreempt || t.Preempt > MaxPreempt):
		return fmt.Errorf("a preemption delay of %v is out of range: use %v to %v", t.Preempt, MinPreempt, MaxPreempt)
	}
	return nil
}

func (c *Claim) validate() error {
	if err := CheckName(c.Lead); err != nil {
		return err
	}
	if c.Number == 0 || c.Node == "" || c.Wait < 0 || c.Wait > MaxLease {
		return errors.New("a claim lacks its node or number, or waits for too long")
	}
	if c.Write != nil {
		return c.Write.Check()
	}
	return c.Terms.Check()
}

// Table is the state that the voters replicate.
type Table struct {
	//lint:ignore U1000 The codec looks for it: the struct is written as an array.
	_struct bool `codec:",toarray"`
	Lease   time.Duration
	Members []Member // the voters, including those being added or removed
	Changed uint64   // the index of the last change of Members
	Rows    map[string]Row
	Earlier time.Duration // the longest lease of earlier groups, which a node may still hold

	Longest time.Duration // the longest per-lead lease that this group has granted
	Records map[string]Record
	Writes  uint64 // counts writes to records
	Barrier uint64 // the version of every absent record
	Origin  Origin
}

// earlier is Earlier until the first grant, which has waited it out.
func (t *Table) earlier() time.Duration {
	if len(t.Rows) > 0 {
		return 0
	}
	return t.Earlier
}

func (t *Table) lease(own time.Duration) time.Duration { return cmp.Or(own, t.Lease) }

// span is how long after the row's last renewal its holder may act.
func (t *Table) span(row Row) time.Duration { return t.lease(row.Lease) + row.Extra }

// Member identifies a voter by its name and the ID of its store, so a node that lost its disk is a different voter.
type Member struct {
	//lint:ignore U1000 The codec looks for it: the struct is written as an array.
	_struct bool `codec:",toarray"`
	Name    string
	ID      uint64
}

// Apply applies a claim if the row is still the one that the claim refers to. All voters apply the same claims in the
// same order, so it must not read a clock.
func (t *Table) Apply(c Claim) bool {
	row, known := t.Rows[c.Lead]
	mine := row.Number == c.Number && c.Number != 0
	switch {
	case mine && c.Free && c.SeenTerm != 0 && row.Stamp != c.Seen:
		return false // a voter saw it expire, but it has been renewed since
	case mine && c.Free:
		row.Number, row.End = 0, c.End
	case mine && c.Stamp > row.Stamp:
		// Both stamps are of the holder's clock.
		row.Extra = max(0, t.span(row)-time.Duration(c.Stamp-row.Stamp)-t.lease(c.Terms.Lease))
		row.Stamp, row.Lease, row.Priority, row.Forgotten = c.Stamp, c.Terms.Lease, c.Terms.Priority, false
		if !c.Fencing && !row.Defers {
			row.Fencing, row.Backlog = false, ""
		}
	case !mine && c.Take && !c.Free && row.Term == c.SeenTerm && row.Stamp == c.Seen && t.eligible(c):
		row = Row{
			Node: c.Node, Number: c.Number, Term: c.Next, Stamp: c.Stamp,
			Lease: c.Terms.Lease, Priority: c.Terms.Priority, Fencing: c.Fencing,
		}
		t.inherit(c.Lead, &row)
	default:
		return false
	}
	if !known && !t.makeRoom() {
		return false
	}
	if t.Rows == nil {
		t.Rows = make(map[string]Row)
	}
	t.Rows[c.Lead], t.Longest = row, max(t.Longest, row.Lease)
	if r := t.Records[c.Lead]; r.Run.State == Running && r.Run.Term == row.Term && !c.Free {
		r.Run.Ended = c.Wall + t.span(row).Milliseconds()
		t.Records[c.Lead] = r
	}
	return true
}

// makeRoom drops the released lead with the oldest term if the table is full. A term is at least the Unix time of its
// grant, so it still grows if that lead is acquired again. Records are not affected.
func (t *Table) makeRoom() bool {
	if len(t.Rows) < MaxLeads {
		return true
	}
	names := slices.DeleteFunc(slices.Collect(maps.Keys(t.Rows)), func(name string) bool { return t.Rows[name].Number != 0 })
	if len(names) == 0 {
		return false
	}
	delete(t.Rows, slices.MinFunc(names, func(a, b string) int {
		return cmp.Or(cmp.Compare(t.Rows[a].Term, t.Rows[b].Term), cmp.Compare(a, b))
	}))
	return true
}

func (t *Table) name(id uint64) string {
	for _, m := range t.Members {
		if m.ID == id {
			return m.Name
		}
	}
	return ""
}

// own is the part of a lease that its holder uses, and others is how long the voters wait for it.
func own(lease time.Duration) time.Duration    { return lease - lease/100 }
func others(lease time.Duration) time.Duration { return lease + lease/50 }
