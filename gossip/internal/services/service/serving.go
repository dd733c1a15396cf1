package service

import (
	"cmp"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"time"

	"heartbeat/membership"
)

// Slot is what the board of a member says of one service.
type Slot struct {
	Owner string
	Body  *Body // never changed
	Old   bool  // an earlier run of the member wrote it
}

// Answer is what came of the connections that this node itself tried to open to an instance.
type Answer uint8

// The answers. One that is not known counts as Accepts: nothing says that the instance is gone.
const (
	NotKnown Answer = iota
	Accepts
	Silent
)

// Facts are what a node goes by when it says who serves.
type Facts struct {
	Now       time.Time
	Condition membership.Condition                 // of this node
	Member    func(name string) *membership.Member // without its tags, and never changed; nil: it is not known
	Slots     iter.Seq[Slot]                       // those of one owner after the other
	Answer    func(netip.AddrPort) Answer
}

// Instance is one instance of a service as this node sees it. What it points to is never changed.
type Instance struct {
	*Body
	Member   *membership.Member // without its tags
	State    State              // as this node sees it
	Serving  bool
	FailOpen bool
	answer   Answer
}

// restart is for how long nothing changes for an instance that cannot be asked when its agent has said goodbye: it is back by then after an upgrade.
const restart = 30 * time.Second

// List says who serves. It is never changed.
type List struct {
	Names  []string
	byName map[string][]Instance
	// Ask are the addresses to which this node is to connect, for nobody else can say whether something answers there.
	Ask []netip.AddrPort
	// Expires: time alone changes the list soon.
	Expires bool
}

// Of returns the instances of a service by node. The slice must not be changed.
func (l *List) Of(name string) []Instance { return l.byName[name] }

// CutOff says whether a node in that condition cannot tell members that are gone from those that it does not reach.
func CutOff(c membership.Condition) bool {
	return c == membership.Minority || c == membership.Isolated
}

// Find says who serves.
func Find(f Facts) *List {
	l := &List{byName: make(map[string][]Instance)}
	found := make(map[string]*[]Instance)
	var owner *membership.Member
	last := ""
	ask := make(map[netip.AddrPort]struct{})
	cutOff := CutOff(f.Condition)
	for slot := range f.Slots {
		if slot.Owner != last {
			owner, last = f.Member(slot.Owner), slot.Owner
		}
		if owner == nil {
			continue
		}
		others := found[slot.Body.Name]
		if others == nil {
			others = new([]Instance)
			found[slot.Body.Name] = others
		}
		in := Instance{Body: slot.Body, Member: owner}
		if addr, ok := in.question(); ok && (cutOff || owner.State == membership.Suspect || !vouched(owner, slot.Old, cutOff)) {
			in.answer = f.Answer(addr)
			ask[addr] = struct{}{}
		}
		l.Expires = in.judge(slot.Old, cutOff, f.Now) || l.Expires
		*others = append(*others, in)
	}
	l.Names = slices.Sorted(maps.Keys(found))
	l.Ask = slices.SortedFunc(maps.Keys(ask), netip.AddrPort.Compare)
	for _, name := range l.Names {
		instances := *found[name]
		l.byName[name] = instances
		slices.SortFunc(instances, compare)
		failOpen(instances, cutOff)
	}
	return l
}

// compare orders the instances of a service by node, then by ID.
func compare(a, b Instance) int {
	return cmp.Or(cmp.Compare(a.Member.Name, b.Member.Name), cmp.Compare(a.Key(), b.Key()))
}

// vouched says whether the member's own word about its services holds. A suspicion does not touch it, as long as this node can tell who is gone.
func vouched(m *membership.Member, old, cutOff bool) bool {
	return m.Local || !old && (m.State == membership.Alive || m.State == membership.Suspect && !cutOff)
}

func gone(m *membership.Member) bool {
	return m.State == membership.Failed || m.State == membership.Left
}

// question returns where this node may ask whether the instance is there: only at the member's own address, for a board must not send nodes to
// connect elsewhere.
func (i *Instance) question() (netip.AddrPort, bool) {
	own := i.Member.Addr.Addr().Unmap()
	ok := !i.Member.Local && !i.Member.ForcedOut && i.Body.State.Serves() && i.Port != 0 && !i.UDP && i.Host == "" && own.IsValid() && (!i.Body.Addr.IsValid() || i.Body.Addr.Unmap() == own)
	return netip.AddrPortFrom(own, i.Port), ok
}

// judge says how the instance does, and whether time alone will change that.
func (i *Instance) judge(old, cutOff bool, now time.Time) (expires bool) {
	_, canAsk := i.question()
	m := i.Member
	switch {
	case vouched(m, old, cutOff) && (!cutOff || i.answer != Silent): // who is cut off may not have noticed yet that a member is gone
		i.State = i.Body.State
	case !i.Body.State.Serves() && !gone(m):
		i.State = i.Body.State
	case !i.Body.State.Serves(), m.ForcedOut, i.answer == Silent:
		i.State = Lost
	case canAsk, !gone(m):
		i.State = Unwatched
	case m.State == membership.Left && now.Sub(m.Since) < restart:
		i.State, expires = Unwatched, true
	default:
		i.State = Lost
	}
	i.Serving = (i.State.Serves() || i.State == Unwatched) && !i.ZeroWeight
	return expires
}

// failOpen lets instances serve though they are not well, when otherwise none would: a check that fails everywhere is mostly a wrong check, and a node
// that reaches nobody is mostly cut off itself. Those whose nodes are up come first. One that is alone and fails is believed, but for a node that is cut off.
func failOpen(instances []Instance, cutOff bool) {
	if slices.ContainsFunc(instances, func(i Instance) bool { return i.Serving }) || len(instances) < 2 && !cutOff {
		return
	}
	open := func(which func(*Instance) bool) (any bool) {
		for n := range instances {
			if i := &instances[n]; i.Port != 0 && !i.NoneIsNone && !i.ZeroWeight && which(i) {
				i.Serving, i.FailOpen, any = true, true, true
			}
		}
		return any
	}
	if len(instances) >= 2 && open(func(i *Instance) bool { return i.State == Failing }) {
		return
	}
	open(func(i *Instance) bool { return i.State == Lost && i.Body.State.Serves() && !i.Member.ForcedOut })
}

// Address is where the instance listens; the zero Addr if it has a host name.
func (i *Instance) Address() netip.Addr {
	if i.Body.Addr.IsValid() || i.Host != "" {
		return i.Body.Addr
	}
	return i.Member.Addr.Addr().Unmap()
}

// Since is when the state began that this node sees: by its own clock if it is about the member, else by the member's.
func (i *Instance) Since() time.Time {
	if i.State >= Lost && gone(i.Member) {
		return i.Member.Since
	}
	return i.Body.Since
}

// Reason says in a few words why the instance is in its state; it may be empty.
func (i *Instance) Reason() string {
	m, about := i.Member, ""
	switch {
	case i.State < Lost:
		return i.Body.Reason
	case m.ForcedOut:
		return "its node was forced out"
	case m.State == membership.Failed:
		about = "its node failed"
	case m.State == membership.Left:
		about = "its agent has ended"
	case i.answer == Silent:
		return "this node cannot connect to it"
	case m.State == membership.Suspect:
		about = "its node is suspected"
	default:
		about = "its agent has just begun"
	}
	if i.answer == Accepts {
		about += ", but it accepts connections"
	}
	return about
}
