package doctor

import (
	"context"
	"math"
	"time"

	"heartbeat/gossip/wire"
)

const (
	// Loss is measured with maxTries pings, pingGap apart, unless the first cleanPings are all answered. That happens
	// once in 650 tests at heavyLoss.
	cleanPings = 40
	pingGap    = 5 * time.Millisecond
	// Shares of round trips. heavyLoss is the threshold of `heartbeat links`.
	someLoss, heavyLoss = 0.05, 0.15
	// A packet is sent between minTries and maxTries times, so that the chance of losing all is under maxChance.
	minTries, maxTries = 6, 200
	maxChance          = 1e-4
	// tcpTries is how often a TCP test runs on a path that lost a ping.
	tcpTries = 3
)

// loss counts the round trips of small pings to one peer.
type loss struct{ sent, lost int }

func (l loss) share() float64 { return float64(l.lost) / float64(max(1, l.sent)) }

// tries returns how often to send a packet, and whether that many losses in a row show that it is blocked. It allows
// for two round trips' worth of packets, as in an indirect ping or a fragmented one, and for two standard errors.
func (l loss) tries() (n int, conclusive bool) {
	if l.lost == 0 {
		return minTries, true
	}
	q := l.share()
	passes := max(0, 1-q-2*math.Sqrt(q*(1-q)/float64(l.sent)))
	need := math.Ceil(math.Log(maxChance) / math.Log1p(-passes*passes))
	if passes == 0 || need > maxTries {
		return maxTries, false
	}
	return max(minTries, int(need)), true
}

// explainsUDP reports whether the loss can account for a UDP test without a response.
func (l loss) explainsUDP() bool { _, conclusive := l.tries(); return !conclusive }

// explainsTCP is the same for TCP, whose tests take too long to be repeated until they are conclusive.
func (l loss) explainsTCP() bool { return l.share() >= someLoss }

// measureLoss leaves p.loss empty if no ping is answered: that is a blocked path or an absent peer, not loss.
func (h *Host) measureLoss(ctx context.Context, p *peer) {
	answered, early := map[int]bool{}, 0
	request := func(seqNo uint32) []byte { return wire.Checkup{}.Encode(wire.Ping, seqNo) }
	h.repeat(ctx, p.addr, maxTries, pingGap, 2*max(h.Timeout, p.rtt), request, func(r reply) bool {
		p.record(r)
		if !answered[r.try] && r.try < cleanPings {
			early++
		}
		answered[r.try] = true
		return early == cleanPings || len(answered) == maxTries
	})
	if early == cleanPings {
		p.loss = loss{sent: cleanPings}
	} else if p.udp {
		p.loss = loss{maxTries, maxTries - len(answered)}
	}
}

func (p *peer) judgeLoss(add adder) {
	const fix = "look for congestion, a rate limit or a faulty link; `heartbeat links` shows the affected pairs"
	const text = "%.0f%% of round trips to PEER are lost (%d of %d pings)"
	switch share := p.loss.share(); {
	case !p.udp:
	case share >= heavyLoss:
		add("loss", Problem, fix, text, 100*share, p.loss.lost, p.loss.sent)
	case share >= someLoss:
		add("loss", Warning, fix, text, 100*share, p.loss.lost, p.loss.sent)
	default:
		add("loss", OK, "", "%d of %d pings to PEER were answered", p.loss.sent-p.loss.lost, p.loss.sent)
	}
}
