package scenario

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Stretched returns the scenario with each fault a quarter longer. The whole timeline slows down, so that steps keep
// their order and overlaps, and a seed picks the same nodes. BriefOutage grows too: an outage that is brief as written
// stays brief.
func (s *Scenario) Stretched() *Scenario {
	stretch := func(all ...*time.Duration) {
		for _, d := range all {
			*d += *d / 4
		}
	}
	out := *s
	out.Duration, out.BriefOutage = s.End(), cmp.Or(s.BriefOutage, DefaultBriefOutage)
	stretch(&out.Duration, &out.BriefOutage, &out.Network.Burst)
	out.Zones = maps.Clone(s.Zones)
	for name, zone := range out.Zones {
		stretch(&zone.Burst)
		out.Zones[name] = zone
	}
	out.Timeline = slices.Clone(s.Timeline)
	for i := range out.Timeline {
		st := &out.Timeline[i]
		stretch(&st.At, &st.For.Min, &st.For.Max, &st.Every)
		if f := unshare(&st.Flap); f != nil {
			stretch(&f.Down, &f.Up)
		}
		if l := unshare(&st.Link); l != nil {
			stretch(&l.Burst)
		}
		if slow := unshare(&st.Stall); slow != nil {
			stretch(&slow.Late.Min, &slow.Late.Max)
		}
		if r := unshare(&st.Restart); r != nil {
			stretch(&r.Down, &r.Stagger)
		}
		if k := unshare(&st.Kill); k != nil {
			stretch(&k.Stagger)
		}
		for _, change := range []*NodeChange{unshare(&st.Start), unshare(&st.Leave)} {
			if change != nil {
				stretch(&change.Stagger)
			}
		}
	}
	return &out
}

// unshare points a field at a copy of its value, and returns the copy, or nil.
func unshare[T any](field **T) *T {
	if *field != nil {
		*field = new(**field)
	}
	return *field
}
