package membership

import (
	"math"
	"net/netip"
	"slices"
	"time"
)

// Witnesses are selected by rendezvous hashing, so the selection needs no messages. Each member has a score (lot) for
// each subject and incarnation, and the lowest scores win. The hash is part of the protocol: a node with a different
// hash would select different witnesses.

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

// seedOf returns the seed for all scores of one suspicion.
func seedOf(subject *row, inc uint32) uint64 {
	return mix(subject.hash + uint64(inc)*0x9e3779b97f4a7c15)
}

// lot returns m's score.
func lot(seed uint64, m *row) uint64 { return mix(seed ^ m.hash) }

// drawn returns up to most unaccused members other than r, lowest score first. It costs O(n).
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

// helpers returns up to most unaccused members other than r and this node. The choice differs by node and by salt.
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

// panel is the set of witnesses for a subject in this node's current view.
type panel struct {
	seed      uint64
	witnesses []*row // lowest score first
	plausible uint64 // the highest score that could make a member a witness in another node's view
	quorum    int    // 0 if there are too few members, in which case memberlist alone decides
	majority  bool   // a verdict is allowed: most stable members and most held members are unaccused
}

// quorumOf returns the testimonies needed with that many possible witnesses, or 0 if they are too few.
func (v *Verdicts) quorumOf(available int) int {
	if available < 2 {
		return 0
	}
	return min(v.Quorum, min(v.Witnesses, available)/2+1)
}

// panel scores all members and selects the witnesses. It costs O(n).
func (c *Core) panel(r *row, inc uint32) panel {
	k, available, stable, alive := c.cfg.Verdicts.Witnesses, 0, 0, 0 // alive counts only stable members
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
	// The subject counts toward the total, whether or not it is alive.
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

// refused reports whether the accused member's host refused packets from a quorum of unaccused witnesses.
func (c *Core) refused(s *suspicion) bool {
	refused, quorum := 0, c.cfg.Verdicts.quorumOf(c.table.counts[Alive])
	for _, t := range s.testimonies {
		if w := c.table.get(t.witness); t.refused && w != nil && w.fact.state == Alive {
			refused++
		}
	}
	return quorum > 0 && refused >= quorum
}

// names returns the witnesses' names in rank order.
func (p panel) names() []string {
	names := make([]string, len(p.witnesses))
	for i, m := range p.witnesses {
		names[i] = m.fact.name
	}
	return names
}
