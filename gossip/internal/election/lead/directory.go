package lead

import (
	"cmp"
	"slices"
	"time"
)

// Directory chooses the group of voters that a node follows. Gossip can show several: two clusters have merged, or an
// agent still spreads a group whose voters have lost their state. Group numbers cannot tell these cases apart, so a
// node leaves its group for another only on this evidence:
//
//   - The other group was bootstrapped to replace it.
//   - A member of the other group responds that it has a Raft leader, and that group has the higher number or the
//     node's group is defunct.
//
// The zero value knows no group.
type Directory struct {
	Current *Voters // nil: there are no voters

	shown  []*Voters // the newest gossiped configuration of each group, highest group first
	own    uint64    // the group of this node's voter
	ownID  uint64    // and its ID
	rivals []*Voters // the shown groups whose members are being asked

	question uint64 // 0 between rounds
	told     map[string]Standing
	next     time.Duration
	pause    time.Duration

	// The new voters must wait out the leases of the group that this node has left, which only this node may remember.
	// One of them may have missed the question that named it, so it is repeated.
	left     *Voters
	warnings int // still to send
	warnAt   time.Duration
}

const (
	maxRivals = 4
	// A round of questions lasts rivalListen. A dead group stays in gossip as long as its hosts are listed as members,
	// so the pause between rounds grows to rivalPause.
	rivalListen = time.Second
	rivalPause  = 30 * time.Second

	leftWarnings, warnEvery = 10, 300 * time.Millisecond
)

// Gossiped sets the configurations that gossip currently shows.
func (d *Directory) Gossiped(all []*Voters) {
	d.shown = slices.SortedFunc(slices.Values(all), func(a, b *Voters) int {
		return cmp.Compare(oneIf(b.Newer(a)), oneIf(a.Newer(b)))
	})
	d.shown = slices.CompactFunc(d.shown, func(a, b *Voters) bool { return a.Group == b.Group })
	d.settle()
}

func oneIf(b bool) int {
	if b {
		return 1
	}
	return 0
}

// Follow adopts a configuration that this node knows firsthand.
func (d *Directory) Follow(v *Voters) {
	if d.Current == nil || v.Group != d.Current.Group || v.Newer(d.Current) {
		if d.Current != nil && v.Group != d.Current.Group {
			d.left, d.warnings = d.Current, leftWarnings
		}
		d.Current = v
		d.settle()
	}
}

// Guide keeps the node and its voter consistent: the node follows the group that its voter has entered, and the voter
// waits out the leases of all other groups.
func (d *Directory) Guide(v *Voter) {
	if d.Current != nil {
		v.Beware(d.Current)
	}
	for _, other := range d.shown {
		v.Beware(other)
	}
	if (v.group != d.own || v.id != d.ownID) && !v.fresh() {
		d.own, d.ownID = v.group, v.id
		d.Follow(v.Standing().Voters())
	}
}

// settle draws the conclusions that need no response.
func (d *Directory) settle() {
	if d.Current == nil && len(d.shown) > 0 {
		d.Current = d.shown[0]
	}
	for _, v := range slices.Backward(d.shown) {
		if (v.Group == d.Current.Group || v.Origin.Replaces == d.Current.Group) && v.Newer(d.Current) {
			d.Current = v
		}
	}
	var rivals []*Voters
	for _, v := range d.shown {
		if v.Group != d.Current.Group && v.Group != d.Current.Origin.Replaces && len(rivals) < maxRivals {
			rivals = append(rivals, v)
		}
	}
	if !slices.EqualFunc(rivals, d.rivals, func(a, b *Voters) bool { return a.Group == b.Group }) {
		d.question, d.next, d.pause = 0, 0, 0
	}
	d.rivals = rivals
}

// Next returns when to call Tick, if at all.
func (d *Directory) Next() (at time.Duration, needed bool) {
	if d.warnings > 0 && (len(d.rivals) == 0 || d.warnAt < d.next) {
		return d.warnAt, true
	}
	return d.next, len(d.rivals) > 0
}

// Tick returns the messages that are due.
func (d *Directory) Tick(now time.Duration, random func() uint64) []Out {
	out := d.ask(now, random)
	if d.warnings > 0 && now >= d.warnAt {
		d.warnings, d.warnAt = d.warnings-1, now+warnEvery
		for _, m := range d.Current.Members {
			out = append(out, Out{m.Name, Letter{Ask: random() | 1, Known: d.left}})
		}
	}
	return out
}

// ask ends a round of questions or begins one.
func (d *Directory) ask(now time.Duration, random func() uint64) (out []Out) {
	if len(d.rivals) == 0 || now < d.next {
		return nil
	}
	if d.question != 0 {
		d.pause = min(d.pause+d.pause/2+TickEvery, rivalPause)
		d.question, d.next = 0, now+d.pause
		if i := slices.IndexFunc(d.rivals, func(v *Voters) bool { return d.works(v) && d.defunct(v) }); i >= 0 {
			d.Follow(d.rivals[i])
		}
		return nil
	}
	d.question, d.told, d.next = random()|1, map[string]Standing{}, now+rivalListen
	for _, name := range d.asked() {
		out = append(out, Out{name, Letter{Ask: d.question, Known: d.Current}})
	}
	return out
}

func (d *Directory) asked() (names []string) {
	for _, v := range append(slices.Clone(d.rivals), d.Current) {
		for _, m := range v.Members {
			names = append(names, m.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Hear handles a response.
func (d *Directory) Hear(from string, l *Letter) {
	if d.question == 0 || l.Reply != d.question || l.Standing == nil || !slices.Contains(d.asked(), from) {
		return
	}
	d.told[from] = *l.Standing
	if i := slices.IndexFunc(d.rivals, d.works); i >= 0 && d.rivals[i].Group > d.Current.Group {
		d.Follow(d.rivals[i])
	} else if len(d.told) == len(d.asked()) {
		d.next = 0 // the round is complete
	}
}

// works reports whether a member of the group has responded that it has a Raft leader.
func (d *Directory) works(v *Voters) bool {
	return slices.ContainsFunc(v.Members, func(m Member) bool {
		return d.told[m.Name].Group == v.Group && d.told[m.Name].Led
	})
}

// defunct reports whether the current group cannot elect a Raft leader again. Silence proves nothing, unless the
// operator declared that voter gone when bootstrapping the rival.
func (d *Directory) defunct(rival *Voters) bool {
	group, lost := d.Current.Group, 0
	for _, m := range d.Current.Members {
		switch s, responded := d.told[m.Name]; {
		case !responded:
			lost += oneIf(rival.Origin.Lost(m.Name))
		case s.Trouble == "":
			lost += oneIf(s.ID != m.ID || s.Group != 0 && s.Group != group)
		}
	}
	// A group that has left gossip exists only in this node's memory, which a restart would clear too.
	remembered := group != d.own && !slices.ContainsFunc(d.shown, func(v *Voters) bool { return v.Group == group })
	return !d.works(d.Current) && (remembered || 2*lost >= len(d.Current.Members))
}
