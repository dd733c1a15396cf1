package incident

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// MaxEpisodes bounds a History. Beside the outages, it has room for faults of links and for recent ends.
	MaxEpisodes = 3 * MaxOutages
	// An incident ends when it has been absent for endAfter. If it returns within flapWindow it is the same one, and
	// from then on it must be absent for that long.
	endAfter   = 5 * time.Second
	flapWindow = 2 * time.Minute

	maxNameBytes = 400 // of the names in a Group
	maxTextBytes = 1000
)

// Group is a group of members in bounded space.
type Group struct {
	Label string   `codec:"l,omitempty" json:"label,omitempty"`
	Size  int      `codec:"n,omitempty" json:"size,omitempty"`
	Names []string `codec:"m,omitempty" json:"names,omitempty"` // the first ones
}

func (g Group) bounded() Group {
	fit, size := 0, 0
	for fit < len(g.Names) && size+len(g.Names[fit]) < maxNameBytes {
		fit, size = fit+1, size+len(g.Names[fit])+1
	}
	return Group{clip(g.Label), g.Size, slices.Clone(g.Names[:fit])}
}

func clip(text string) string { return strings.ToValidUTF8(text[:min(len(text), maxTextBytes)], "") }

func (g Group) equal(other Group) bool {
	if g.Label == Others { // members that join or leave do not change the incident
		return other.Label == Others
	}
	return g.Size == other.Size && slices.Equal(g.Names, other.Names)
}

func (g Group) overlaps(other Group) bool {
	return slices.ContainsFunc(g.Names, func(name string) bool { return slices.Contains(other.Names, name) })
}

// Brief is an incident as it is sent to other members and stored.
type Brief struct {
	Kind    string    `codec:"k" json:"kind"`
	Message string    `codec:"m" json:"message"`
	From    Group     `codec:"f" json:"from"`
	To      Group     `codec:"t" json:"to"`
	Lost    Group     `codec:"-" json:"lost"` // every node knows the lost members from its own view
	Since   time.Time `codec:"-" json:"since"`
}

// CutOff is the kind of a Brief for a failure as the smaller side sees it. From is that side.
const CutOff = "cut-off"

// Brief abbreviates the incident.
func (i Incident) Brief() Brief {
	if i.Kind == Failed && len(i.Side) > 0 {
		i.Kind, i.From, i.To = CutOff, i.Side, i.Lost
	}
	return Brief{
		Kind: i.Kind, Message: i.Message, Since: i.Since, Lost: Group{"", len(i.Lost), i.Lost},
		From: Group{i.FromLabel, len(i.From), i.From}, To: Group{i.ToLabel, len(i.To), i.To},
	}.Bounded()
}

// Bounded limits the size of a Brief.
func (b Brief) Bounded() Brief {
	return Brief{clip(b.Kind), clip(b.Message), b.From.bounded(), b.To.bounded(), b.Lost.bounded(), b.Since}
}

// Same reports whether the kind and the groups are equal. The figures in the message may differ.
func (b Brief) Same(other Brief) bool {
	sameGroups := b.From.equal(other.From) && b.To.equal(other.To)
	return b.Kind == other.Kind && sameGroups
}

// continues reports whether b may be a later stage of the other.
func (b Brief) continues(other Brief) bool {
	switch {
	case b.Kind == Unknown || other.Kind == Unknown:
		return b.Lost.Size+other.Lost.Size == 0
	case b.Lost.Size+other.Lost.Size > 0:
		return b.Lost.overlaps(other.Lost)
	}
	straight := b.From.overlaps(other.From) && b.To.overlaps(other.To)
	crossed := b.From.overlaps(other.To) && b.To.overlaps(other.From)
	return straight || crossed
}

// Absorbs reports whether b may include the other's fault, which has then not ended.
func (b Brief) Absorbs(other Brief) bool {
	return (b.Kind == other.Kind || b.Kind == Broken) && b.continues(other)
}

// Episode is an incident from its start to its end.
type Episode struct {
	Brief
	ID      string    `json:"id"`
	Widest  Brief     `json:"widest"`         // its stage with the most members
	Until   time.Time `json:"until,omitzero"` // zero while it is present
	Returns int       `json:"returns,omitempty"`
	Ended   bool      `json:"ended,omitempty"`
}

// The states of a Change.
const (
	Started = "started"
	Changed = "changed"
	Resumed = "resumed"
	Ended   = "ended"
)

// Change is a step of an episode.
type Change struct {
	State string
	Episode
}

// History turns the incidents of each moment into episodes. Its zero value is ready.
type History struct {
	Episodes []Episode `json:"episodes"`
	LastID   int64     `json:"last_id"`
}

// Update takes the incidents that are present. Those that are missing have been so since asOf.
func (h *History) Update(present []Brief, asOf, now time.Time) (changes []Change) {
	present = slices.Clone(present)
	matched := make([]bool, len(h.Episodes))
	match := func(fits func(Episode, Brief) bool) {
		for k := range h.Episodes {
			e := &h.Episodes[k]
			i := slices.IndexFunc(present, func(b Brief) bool { return fits(*e, b) })
			if i < 0 || matched[k] {
				continue
			}
			changes = append(changes, e.advance(present[i])...)
			matched[k], present = true, slices.Delete(present, i, i+1)
		}
	}
	match(func(e Episode, b Brief) bool { return b.Same(e.Brief) || b.Same(e.Widest) })
	match(func(e Episode, b Brief) bool { return e.Until.IsZero() && b.continues(e.Brief) })
	for k := range h.Episodes {
		if !matched[k] {
			changes = append(changes, h.Episodes[k].miss(asOf, now)...)
		}
	}
	h.Episodes = slices.DeleteFunc(h.Episodes, func(e Episode) bool { return e.Ended && now.Sub(e.Until).Abs() >= flapWindow })
	for _, b := range present[:min(len(present), max(0, MaxEpisodes-len(h.Episodes)))] {
		h.LastID = max(h.LastID+1, now.Unix())
		e := Episode{Brief: b, Widest: b, ID: strconv.FormatInt(h.LastID, 36)}
		h.Episodes, changes = append(h.Episodes, e), append(changes, Change{Started, e})
	}
	return changes
}

func (b Brief) extent() int {
	if b.Lost.Size > 0 {
		return b.Lost.Size
	}
	return b.From.Size * b.To.Size
}

func (e *Episode) advance(b Brief) []Change {
	before := *e
	if !e.Until.IsZero() {
		e.Returns++
	}
	b.Since, e.Until, e.Ended = e.Since, time.Time{}, false
	if b.Kind != Unknown { // an inquiry that a change has spoiled does not undo an earlier one
		e.Brief = b
	}
	if e.extent() >= e.Widest.extent() {
		e.Widest = e.Brief
	}
	switch {
	case before.Ended:
		return []Change{{Resumed, *e}}
	case !before.Same(e.Brief):
		return []Change{{Changed, *e}}
	}
	return nil
}

func (e *Episode) miss(asOf, now time.Time) []Change {
	if e.Until.IsZero() {
		e.Until = asOf
	}
	hold := endAfter
	if e.Returns > 0 {
		hold = flapWindow
	}
	if e.Ended || now.Sub(e.Until).Abs() < hold {
		return nil
	}
	e.Brief, e.Ended = e.Widest, true
	return []Change{{Ended, *e}}
}
