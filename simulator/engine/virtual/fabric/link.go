package fabric

import "time"

// queueBytes bounds what waits at a throttled link before packets are dropped
// from the tail: 64 KiB, about 45 full packets.
const queueBytes = 64 << 10

// Link says what happens on the way from one node to another, in one
// direction and for one protocol. The zero value is a perfect link without
// delay. The words are those of netem (tc-netem(8)).
type Link struct {
	// Cut stops everything silently, in this direction only.
	Cut bool

	// Reject makes the receiving host answer what Cut stops with an ICMP error, within Linux's rate limit. Packets and
	// dials are refused. Open streams stall, because TCP treats the error as transient.
	Reject bool

	// Reset makes Reject answer TCP segments with resets, which have no rate limit and also end open streams.
	Reset bool

	// Loss is the probability, 0 to 1, that a packet or a segment is lost. A
	// lost segment is sent again, so a stream sees delay.
	Loss float64

	// Duplicate is the probability, 0 to 1, that a packet that was not lost
	// arrives twice, the copy with a delay of its own. Streams ignore it.
	Duplicate float64

	// Reorder is the probability, 0 to 1, that a packet is sent at once and so
	// overtakes those that the delay holds. Without Delay it has no effect.
	// Streams ignore it.
	Reorder float64

	// Delay is the one-way latency.
	Delay time.Duration

	// Jitter varies the delay evenly between Delay-Jitter and Delay+Jitter, but
	// not below 0. Each packet draws for itself, so packets may overtake each
	// other; streams keep their order.
	Jitter time.Duration

	// Rate is the bandwidth in bytes of payload per second, which the packets
	// and the streams of the direction share; 0 means unlimited. Beyond a queue
	// of 64 KiB packets are dropped.
	Rate int64

	// MaxPayload, if positive, silently drops packets and segments with more bytes of payload, like a path whose MTU
	// the sender cannot discover. A stream stalls at its first such segment.
	MaxPayload int
}

// linkState is what the network remembers of one direction.
type linkState struct {
	seq  [2]uint32     // by Proto: packets or segments drawn for so far
	free time.Duration // when a throttled link has sent all it was given
}

// linkPage holds the links to consecutive nodes. In a large cluster, a short run uses few of them.
type linkPage [8]linkState

// What a draw decides; each decision about a packet has its own number.
const (
	drawLoss = iota
	drawDuplicate
	drawReorder
	drawDelay
	drawCopyDelay
	drawStall
)

// fate is the source of the draws for one packet or segment.
type fate uint64

// fate returns the draws of the next packet or segment of a link.
func (n *Network) fate(from, to int, proto Proto, st *linkState) fate {
	k := st.seq[proto]
	st.seq[proto]++
	link := uint64(from)<<32 | uint64(to)<<8 | uint64(proto)
	return fate(mix(mix(n.seed^mix(link)) + uint64(k)))
}

// chance draws from [0, 1) for one decision.
func (f fate) chance(what uint64) float64 {
	return float64(mix(uint64(f)+what*0x9e3779b97f4a7c15)>>11) / (1 << 53)
}

// mix is the output function of SplitMix64 (Steele, Lea, Flood 2014), a
// bijection on 64 bits whose outputs for consecutive inputs look independent.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// latency is the delay of one packet, by a draw of its own.
func (l *Link) latency(f fate, what uint64) time.Duration {
	if l.Jitter <= 0 {
		return l.Delay
	}
	return max(0, l.Delay+time.Duration((2*f.chance(what)-1)*float64(l.Jitter)))
}

func (l *Link) tooLarge(payload int) bool { return l.MaxPayload > 0 && payload > l.MaxPayload }

// carry returns how long a lone packet takes, and whether it arrives.
func (l *Link) carry(f fate) (time.Duration, bool) {
	if l.Cut || l.Loss > 0 && f.chance(drawLoss) < l.Loss {
		return 0, false
	}
	return l.latency(f, drawDelay), true
}

// depart books size bytes on a throttled link and returns when the last of
// them has left.
func (l *Link) depart(st *linkState, now time.Duration, size int) time.Duration {
	if l.Rate <= 0 {
		return now
	}
	st.free = max(st.free, now) + time.Duration(float64(size)/float64(l.Rate)*float64(time.Second))
	return st.free
}

// full reports whether the queue of a throttled link has no room left.
func (l *Link) full(st *linkState, now time.Duration) bool {
	return l.Rate > 0 && (st.free-now).Seconds()*float64(l.Rate) > queueBytes
}

// link returns the link in force and its state.
func (n *Network) link(from, to int, proto Proto) (Link, *linkState) {
	src := n.node(from)
	page := to / len(linkPage{})
	for len(src.out) <= page {
		src.out = append(src.out, nil)
	}
	if src.out[page] == nil {
		src.out[page] = new(linkPage)
	}
	st := &src.out[page][to%len(linkPage{})]
	if from == to {
		return Link{}, st
	}
	return n.links(from, to, proto), st
}
