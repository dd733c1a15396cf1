package scenario

import (
	"math/rand/v2"
	"time"

	"heartbeat/gossip/usertext/words"
)

// Loss in bursts follows Gilbert's model: a source alternates between a good state, which loses nothing, and a bad one,
// which loses everything. The source is a host or a zone, so all of its links fail together, as they do when a cable
// or a switch port is at fault. Only an engine sees the bursts. The oracle sees their mean, and so judges them as loss.

// slotsPerBurst is the resolution of a source's state, as a fraction of the mean length of a burst.
const slotsPerBurst = 32

// burstSource identifies one sequence of bursts within a plan.
type burstSource struct {
	fault int // an ID, or one of the constants below
	node  int // the host, or the first node of the zone
}

const (
	networkBursts = -1 - iota
	zoneBursts
)

// inBurst reports whether a source is in its bad state at a moment.
//
// In each slot the state is drawn again with a fixed probability, and is then bad with the probability l.Loss. That is
// a Markov chain with the wanted mean loss and burst length, whose state follows from the last slot with a draw. So it
// needs no memory, and a seed has the same bursts whatever packets the detector sends.
func (p *Plan) inBurst(l Link, source burstSource, at time.Duration) bool {
	redraw := 1 / (slotsPerBurst * (1 - l.Loss))
	key := scramble(scramble(p.Seed) ^ uint64(source.fault)<<32 ^ uint64(source.node))
	for slot := uint64(at / (l.Burst / slotsPerBurst)); ; slot-- {
		draw := scramble(key + slot)
		if share(draw) < redraw {
			return share(scramble(draw)) < l.Loss
		}
	}
}

// scramble is a hash of x whose results for consecutive values are independent.
func scramble(x uint64) uint64 {
	var source rand.PCG
	source.Seed(x*0x9e3779b97f4a7c15, x)
	return source.Uint64()
}

// share maps a hash to [0, 1).
func share(hash uint64) float64 { return float64(hash>>11) / (1 << 53) }

// linkEffect says what one cause of bad links adds to a link.
type linkEffect func(Link, burstSource) Link

func meanEffect(l Link, _ burstSource) Link { return l }

// LinkAt is Link for an engine: loss in bursts is replaced by its state at a moment, counted from time 0.
func (t *Truth) LinkAt(from, to int, p Protocol, at time.Duration) Link {
	return t.link(from, to, p, func(l Link, source burstSource) Link {
		if l.Burst > 0 && l.Loss > 0 {
			l.Cut = t.plan.inBurst(l, source, at)
			l.Loss, l.Burst = 0, 0
		}
		return l
	})
}

// HasBursts reports whether any loss of the scenario comes in bursts.
func (s *Scenario) HasBursts() bool {
	has := s.Network.Burst > 0
	for _, zone := range s.Zones {
		has = has || zone.Burst > 0
	}
	for _, st := range s.Timeline {
		has = has || (st.Link != nil && st.Link.Burst > 0)
	}
	return has
}

// burst checks the key burst of the network, zone or link fault at path.
func (v *validator) burst(path string, burst time.Duration, loss Fraction) {
	_, hasLoss := v.pos[join(path, "loss")] // a sweep of it may start at 0
	switch path = join(path, "burst"); {
	case burst == 0:
	case loss == 0 && !hasLoss:
		v.report(path, "has no effect without loss: add the share of packets that the bursts lose, such as loss: 5%%")
	case loss == 1:
		v.report(path, "has no effect with a loss of 100%%: lower the loss, or remove burst")
	case burst < time.Millisecond:
		v.report(path, "is %s: must be at least 1ms", words.Duration(burst))
	default:
		v.delay(path, burst)
	}
}
