package kernelfault

import (
	"encoding/binary"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// The chains of a table, and its sets.
const (
	chainIn  = "in"  // the effects on received packets
	chainOut = "out" // duplicates, and the effects on stand-ins
	// chainHold has the one rule that hands packets to the shaper. It stands as
	// long as the table, because to make a rule with an iptables target waits
	// for what the kernel still has to clear away, for tens of milliseconds.
	chainHold = "hold"
	leaseSet  = "lease"
	// portsSuffix turns the name of a fault's set of peers into that of its set of ports.
	portsSuffix = "-ports"
)

// hookPriority is before connection tracking and before the raw tables of
// others, and after the reassembly of fragments.
const hookPriority = -310

// hookedChains hold the rules of the faults. A packet passes the chains of one priority in all tables before those of
// the next, so that no fault hides it from another owner's counter.
var hookedChains = []struct {
	name     string
	hook     uint32
	priority int32
}{
	{chainCountIn, unix.NF_INET_PRE_ROUTING, hookPriority - 1},
	{chainIn, unix.NF_INET_PRE_ROUTING, hookPriority},
	{chainOut, unix.NF_INET_LOCAL_OUT, hookPriority},
	{chainCountOut, unix.NF_INET_POST_ROUTING, leavePriority},
	{chainLose, unix.NF_INET_POST_ROUTING, leavePriority + 1},
	{chainReplace, unix.NF_INET_POST_ROUTING, leavePriority + 2},
}

// shareModulus is the number of values that a random draw has; a share of
// packets is exact to a billionth.
const shareModulus = 1 << 30

func (s *standing) family() family {
	if s.Peers[0].Is4() {
		return v4
	}
	return v6
}

// milliseconds rounds up, since the kernel takes 0 for "never ends".
func milliseconds(d time.Duration) uint64 {
	return uint64((d + time.Millisecond - 1) / time.Millisecond)
}

// addSkeleton makes a table with its chains, and no fault. The shaper is nil if there is none.
func (b *batch) addSkeleton(f family, shaper shaper, count bool) {
	b.addTable(f)
	for _, chain := range hookedChains {
		b.addHookedChain(f, chain.name, chain.hook, chain.priority)
	}
	if count {
		b.addCounters(f)
	}
	if shaper != nil {
		b.addChain(f, chainHold)
		b.addRule(f, chainHold, "hold packets", shaper.divert()...)
		b.addChain(f, chainDiscard)
		b.addRule(f, chainDiscard, "discard packets", shaper.discard()...)
	}
}

// acceptICMP accepts the messages with a type from first to last.
func acceptICMP(protocol, first, last byte) []expr.Any {
	return append(matchProtocol(protocol),
		&expr.Payload{DestRegister: regDraw, Base: expr.PayloadBaseTransportHeader, Len: 1},
		&expr.Cmp{Op: expr.CmpOpGte, Register: regDraw, Data: []byte{first}},
		&expr.Cmp{Op: expr.CmpOpLte, Register: regDraw, Data: []byte{last}},
		&expr.Verdict{Kind: expr.VerdictAccept})
}

// addPeers makes the set of a fault's peers.
func (b *batch) addPeers(s *standing, remaining time.Duration) {
	keyType, keyLen := uint32(keyTypeIPv4), uint32(4)
	if s.family() == v6 {
		keyType, keyLen = keyTypeIPv6, 16
	}
	b.addSet(s.family(), s.set, keyType, keyLen, s.comment())
	keys := make([][]byte, len(s.Peers))
	for i, p := range s.Peers {
		keys[i] = p.AsSlice()
	}
	b.addElements(s.family(), s.set, keys, milliseconds(remaining))
}

// addPorts makes the set of a fault's ports, if it has any. They would not fit into the comment of its peers.
func (b *batch) addPorts(s *standing) {
	if len(s.Ports) == 0 {
		return
	}
	b.addSet(s.family(), s.set+portsSuffix, keyTypePort, 2, "")
	keys := make([][]byte, len(s.Ports))
	for i, port := range s.Ports {
		keys[i] = binary.BigEndian.AppendUint16(nil, port)
	}
	b.addElements(s.family(), s.set+portsSuffix, keys, milliseconds(s.TTL))
}

// addFaultRule adds a rule for the packets of one protocol that a fault selects, among those that the chain sees. With
// ports it takes two rules, which exclude each other: gossip has the same port at both ends, and such a packet must not
// be drawn for loss twice.
func (b *batch) addFaultRule(s *standing, chain string, p Protocol, step string, exprs ...expr.Any) {
	if !s.concerns(p) {
		return
	}
	received := chain == chainIn || chain == chainCountIn
	selected := slices.Concat(matchKind(p), matchAddress(s.family(), s.set, received))
	if len(s.Ports) == 0 {
		b.addRule(s.family(), chain, step, slices.Concat(selected, exprs)...)
		return
	}
	const source, destination = 0, 2 // offsets in the headers of UDP and TCP
	lookup := func(offset uint32, invert bool) []expr.Any {
		return []expr.Any{
			&expr.Payload{DestRegister: regDraw, Base: expr.PayloadBaseTransportHeader, Offset: offset, Len: 2},
			&expr.Lookup{SourceRegister: regDraw, SetName: s.set + portsSuffix, Invert: invert},
		}
	}
	b.addRule(s.family(), chain, step, slices.Concat(selected, lookup(destination, false), exprs)...)
	b.addRule(s.family(), chain, step, slices.Concat(selected, lookup(destination, true), lookup(source, false), exprs)...)
}

// addFaultRules is addFaultRule for all protocols.
func (b *batch) addFaultRules(s *standing, chain, step string, exprs ...expr.Any) {
	for _, p := range protocols {
		b.addFaultRule(s, chain, p, step, exprs...)
	}
}

var protocols = []Protocol{UDP, TCP, otherProtocols}

// addFaults rewrites the rules of the faults of a family. Each effect is added for all faults before the next one,
// because a packet leaves its chain when it is dropped, rejected or held.
func (b *batch) addFaults(f family, faults []*standing, count bool) {
	for _, chain := range hookedChains {
		b.flushChain(f, chain.name)
		if f == v6 {
			const routerSolicitation, redirect = 133, 137
			discovery := acceptICMP(unix.IPPROTO_ICMPV6, routerSolicitation, redirect)
			b.addRule(f, chain.name, "accept neighbor discovery", discovery...)
		}
	}
	steps := []func(*standing){b.addDuplication, b.addLoss, b.addRejection, b.addHolding}
	if count {
		b.skipMulticastReports(f)
		steps = append(steps, b.addCounting)
	}
	for _, add := range steps {
		for _, s := range faults {
			if s.family() == f {
				add(s)
			}
		}
	}
}

func (b *batch) addDuplication(s *standing) {
	if s.Effect.Duplicate == 0 {
		return
	}
	const step = "duplicate packets"
	drawn := draw(s.Effect.Duplicate)
	if s.Outbound {
		b.addFaultRule(s, chainIn, UDP, step, slices.Concat(matchUnicastArrival(), drawn, sendCopy(s.family(), duplicate))...)
	} else {
		b.addFaultRule(s, chainOut, UDP, step, slices.Concat(matchOriginal(), drawn, sendCopy(s.family(), duplicate))...)
	}
}

func (b *batch) addLoss(s *standing) {
	var drawn []expr.Any
	switch e := s.Effect; {
	case e.Cut || e.Loss == 1:
	case e.Loss > 0:
		drawn = draw(e.Loss)
	default:
		return
	}
	const step = "drop packets"
	if s.Outbound { // a stand-in's original has been drawn already
		b.addFaultRules(s, chainLose, step, append(slices.Concat(matchTag(expr.CmpOpNeq, standIn), drawn), jump(chainDiscard))...)
	} else {
		b.addFaultRules(s, chainIn, step, append(drawn, &expr.Verdict{Kind: expr.VerdictDrop})...)
	}
}

// addRejection adds the rules that answer a fault's packets with errors.
func (b *batch) addRejection(s *standing) {
	if !s.Effect.rejects() {
		return
	}
	chain, only := chainIn, []expr.Any(nil)
	if s.Outbound {
		chain, only = chainOut, matchCopy()
		b.addRejectable(s, chainReplace, "replace packets", func(Protocol) []expr.Any { return replace(s.family()) })
	}
	b.addRejectable(s, chain, "reject packets", func(p Protocol) []expr.Any {
		const portUnreachable4, portUnreachable6 = 3, 4
		reject := &expr.Reject{Type: unix.NFT_REJECT_ICMP_UNREACH, Code: portUnreachable4}
		switch {
		case p == TCP && s.Effect.Reset:
			reject = &expr.Reject{Type: unix.NFT_REJECT_TCP_RST}
		case s.family() == v6:
			reject.Code = portUnreachable6
		}
		return append(slices.Clone(only), reject)
	})
}

// addRejectable adds rules for a fault's packets, except for those that are rejections themselves. They must pass, or
// rejecting in both directions would be a silent cut.
func (b *batch) addRejectable(s *standing, chain, step string, action func(Protocol) []expr.Any) {
	if s.concerns(otherProtocols) {
		protocol, unreachable := byte(unix.IPPROTO_ICMP), byte(3)
		if s.family() == v6 {
			protocol, unreachable = unix.IPPROTO_ICMPV6, 1
		}
		b.addRule(s.family(), chain, "accept rejections", acceptICMP(protocol, unreachable, unreachable)...)
	}
	for _, p := range protocols {
		var exprs []expr.Any
		if p == TCP && s.Effect.Reset {
			const tcpFlags, flagRST = 13, 0x04
			exprs = []expr.Any{
				&expr.Payload{DestRegister: regDraw, Base: expr.PayloadBaseTransportHeader, Offset: tcpFlags, Len: 1},
				&expr.Bitwise{SourceRegister: regDraw, DestRegister: regDraw, Len: 1, Mask: []byte{flagRST}, Xor: []byte{0}},
				&expr.Cmp{Op: expr.CmpOpEq, Register: regDraw, Data: []byte{0}},
			}
		}
		b.addFaultRule(s, chain, p, step, append(exprs, action(p)...)...)
	}
}

func (b *batch) addHolding(s *standing) {
	const step = "send packets to be held"
	switch {
	case !s.Effect.shapes():
	case s.Outbound:
		b.addFaultRules(s, chainReplace, "replace packets", replace(s.family())...)
		b.addFaultRules(s, chainOut, step, append(matchCopy(), jump(chainHold))...)
	default:
		b.addFaultRules(s, chainIn, step, jump(chainHold))
	}
}

// The registers of a rule.
const (
	regAddress = unix.NFT_REG_1
	regDraw    = unix.NFT_REG_2
	regSaved   = unix.NFT_REG_3
)

func matchProtocol(protocol byte) []expr.Any {
	return []expr.Any{
		&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: regDraw},
		&expr.Cmp{Op: expr.CmpOpEq, Register: regDraw, Data: []byte{protocol}},
	}
}

// matchKind matches one of protocols.
func matchKind(p Protocol) []expr.Any {
	switch p {
	case UDP:
		return matchProtocol(unix.IPPROTO_UDP)
	case TCP:
		return matchProtocol(unix.IPPROTO_TCP)
	}
	return []expr.Any{
		&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: regDraw},
		&expr.Cmp{Op: expr.CmpOpNeq, Register: regDraw, Data: []byte{unix.IPPROTO_UDP}},
		&expr.Cmp{Op: expr.CmpOpNeq, Register: regDraw, Data: []byte{unix.IPPROTO_TCP}},
	}
}

func jump(chain string) expr.Any { return &expr.Verdict{Kind: expr.VerdictJump, Chain: chain} }

// matchAddress looks a packet's source or destination up in a set.
func matchAddress(f family, set string, source bool) []expr.Any {
	return []expr.Any{loadAddress(f, source), &expr.Lookup{SourceRegister: regAddress, SetName: set}}
}

func loadAddress(f family, source bool) expr.Any {
	offset, length := uint32(16), uint32(4)
	if source {
		offset = 12
	}
	if f == v6 {
		offset, length = 24, 16
		if source {
			offset = 8
		}
	}
	return &expr.Payload{DestRegister: regAddress, Base: expr.PayloadBaseNetworkHeader, Offset: offset, Len: length}
}

// draw lets a share of packets pass to the next expression. It avoids numgen, which is an optional kernel module.
// Registers are compared byte by byte, and random bytes need no conversion for that.
func draw(share float64) []expr.Any {
	threshold := max(1, uint32(math.Round(share*shareModulus)))
	mask := binary.BigEndian.AppendUint32(nil, shareModulus-1)
	return []expr.Any{
		&expr.Meta{Key: expr.MetaKeyPRANDOM, Register: regDraw},
		&expr.Bitwise{SourceRegister: regDraw, DestRegister: regDraw, Len: 4, Mask: mask, Xor: make([]byte, 4)},
		&expr.Cmp{Op: expr.CmpOpLt, Register: regDraw, Data: binary.BigEndian.AppendUint32(nil, threshold)},
	}
}

func setName(n uint32) string { return "f" + strconv.FormatUint(uint64(n), 10) }

// unmapped copies addresses, IPv4 ones as such.
func unmapped(peers []netip.Addr) []netip.Addr {
	out := make([]netip.Addr, len(peers))
	for i, p := range peers {
		out[i] = p.Unmap()
	}
	return out
}
