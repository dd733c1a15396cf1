package membership

import (
	"math"
	"net/netip"
	"slices"
	"time"
)

// Who is a witness follows from names alone, so that no message is needed to choose:
// each member draws a lot for each (subject, incarnation), and the lowest lots win. The
// hash is part of the protocol: nodes that hash otherwise choose other witnesses.

// hashName is FNV-1a with 64 bits, finished by mix.
func hashName(name string) uint64 {
	h := uint64(14695981039346656037)
	for i := range len(name) {
		h = (h ^ uint64(name[i])) * 1099511628211
	}
	return mix(h)
}

// mix is the finisher of SplitMix64: every bit of the input changes half of the output's.
func mix(h uint64) uint64 {
	h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
	h = (h ^ h>>27) * 0x94d049bb133111eb
	return h ^ h>>31
}

// seedOf is what the lots about one suspicion have in common.
func seedOf(subject *row, inc uint32) uint64 {
	return mix(subject.hash + uint64(inc)*0x9e3779b97f4a7c15)
}

// lot is what m draws.
func lot(seed uint64, m *row) uint64 { return mix(seed ^ m.hash) }

// drawn are up to that many members beside r that are not accused, the lowest lot first. It costs O(n).
func (c *Core) drawn(seed uint64, r *row, most int) []*row {
	lots, drawn := make([]uint64, 0, most+1), make([]*row, 0, most+1)
	for _, m := range c.table.rows {
		if m.phase != phaseAlive || m == r {
			continue
		}
		l := lot(seed, m)
		if len(lots) == most && l > lots[most-1] {
			continue
		}
		at, _ := slices.BinarySearch(lots, l)
		lots, drawn = slices.Insert(lots, at, l), slices.Insert(drawn, at, m)
		lots, drawn = lots[:min(len(lots), most)], drawn[:min(len(drawn), most)]
	}
	return drawn
}

// Target is a member to probe.
type Target struct {
	Name string
	Addr netip.AddrPort
}

// helpers are up to that many members beside r and this node that are not accused. Each node draws its own, and with each salt others.
func (c *Core) helpers(r *row, inc uint32, salt time.Duration, most int) []Target {
	return c.targets(c.drawn(mix(seedOf(r, inc)+c.self.hash+uint64(salt)), r, most+1), most)
}

// controls are the members that this node probes beside the subject, so that witnesses take different ones.
// After an abstention it takes others, because the first may be slow or dead. If no other member is left, this node is
// its own control: that rules out its own stall, but not its isolation.
func (c *Core) controls(r *row, inc uint32) []Target {
	var salt time.Duration
	if r.suspicion != nil {
		salt = time.Duration(r.suspicion.witness.abstained)
	}
	if others := c.helpers(r, inc, salt, c.cfg.Verdicts.Controls); len(others) > 0 {
		return others
	}
	return []Target{{c.self.fact.name, c.self.fact.addr}}
}

// targets are the first of the members, without this node.
func (c *Core) targets(members []*row, most int) []Target {
	var targets []Target
	for _, m := range members {
		if m != c.self && len(targets) < most {
			targets = append(targets, Target{m.fact.name, m.fact.addr})
		}
	}
	return targets
}

// panel is who may judge a subject, as this node sees the members now.
type panel struct {
	seed      uint64
	witnesses []*row // the lowest lot first
	plausible uint64 // the highest lot with which another view may have a member among its witnesses
	quorum    int    // 0 when there are too few members: then the engine alone decides
	majority  bool   // this node may judge: most of the last stable view, and of those held, are not accused
}

// quorumOf is how many testimonies it takes when so many members may be witnesses; 0 when they are too few.
func (v *Verdicts) quorumOf(available int) int {
	if available < 2 {
		return 0
	}
	return min(v.Quorum, min(v.Witnesses, available)/2+1)
}

// panel draws the lots of all members. It costs O(n).
func (c *Core) panel(r *row, inc uint32) panel {
	k, available, stable, alive := c.cfg.Verdicts.Witnesses, 0, 0, 0 // alive are those of the stable ones
	for _, m := range c.table.rows {
		if m.stable {
			stable++
		}
		if m.phase == phaseAlive && m != r {
			available++
			if m.stable {
				alive++
			}
		}
	}
	p := panel{seed: seedOf(r, inc), plausible: math.MaxUint64, quorum: c.cfg.Verdicts.quorumOf(available)}
	drawn := c.drawn(p.seed, r, 2*k)
	if len(drawn) == 2*k {
		p.plausible = lot(p.seed, drawn[2*k-1])
	}
	p.witnesses = drawn[:min(k, len(drawn))]
	// The subject, alive or not, is one of those that must be outnumbered.
	p.majority = p.quorum > 0 && 2*alive > stable && 2*available > c.heldCount()
	return p
}

// confirmed returns the testimonies that count against r if they are a quorum and this node may judge; else nil.
//
// Silence needs a majority, because it may be this node's side that is cut off. A refusal shows that the network works,
// so it needs none, and without other witnesses this node's own is enough.
func (c *Core) confirmed(r *row) []testimony {
	s := r.suspicion
	if s == nil || len(s.testimonies) < 2 && !s.refused {
		return nil
	}
	p := c.panel(r, s.inc)
	if p.quorum == 0 && s.refused {
		return []testimony{{witness: c.cfg.Self, at: s.since, refused: true}}
	}
	counting := slices.DeleteFunc(slices.Clone(s.testimonies), func(t testimony) bool {
		w := c.table.get(t.witness)
		return w == nil || w.fact.state != Alive || lot(p.seed, w) > p.plausible
	})
	if !p.majority && !s.refused || len(counting) < p.quorum {
		return nil
	}
	return counting
}

// refused says whether the machine of the accused refused the packets of as many members that are not accused as make a quorum.
func (c *Core) refused(s *suspicion) bool {
	refused, quorum := 0, c.cfg.Verdicts.quorumOf(c.table.counts[Alive])
	for _, t := range s.testimonies {
		if w := c.table.get(t.witness); t.refused && w != nil && w.fact.state == Alive {
			refused++
		}
	}
	return quorum > 0 && refused >= quorum
}

// names are those of the witnesses, the surest first.
func (p panel) names() []string {
	names := make([]string, len(p.witnesses))
	for i, m := range p.witnesses {
		names[i] = m.fact.name
	}
	return names
}
