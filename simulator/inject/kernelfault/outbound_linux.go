package kernelfault

import (
	"encoding/binary"
	"slices"

	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// An outbound fault must look to the sender like one in the network. The plain rules do not:
//
//   - A drop or a rejection fails the sender's system call with EPERM.
//   - A held packet still counts against its socket. TCP then keeps only a few packets in flight, and UDP blocks.
//
// So a packet is lost by sending it to a queue that has no listener, which the kernel reports as a success. That needs
// no process, so a cut outlives its owner like any other. A packet that is to be rejected or held is replaced: the rule
// sends a copy, the stand-in, and discards the original. The stand-in has no socket. It starts at the output hook,
// where it meets the effects. TestOutboundFaultsAreSilent and TestOutboundDelayKeepsThroughput check both points.
const (
	chainLose    = "lose"
	chainReplace = "replace"
	// chainDiscard has the one rule that drops silently. It stands as long as the table, like chainHold.
	chainDiscard = "discard"
)

// leavePriority is after source NAT, because connection tracking ignores a copy.
const leavePriority = 310

// A tag tells copies from originals, in the tables of all owners. It is stored as the packet's priority, because
// firewalls and routing rules use the mark. No tag crosses into another namespace.
type tag []byte

var (
	anyCopy   = tag{0xb0, 0xb0, 0xb0} // the prefix of the others
	standIn   = tag{0xb0, 0xb0, 0xb0, 1}
	duplicate = tag{0xb0, 0xb0, 0xb0, 2}
)

func matchTag(op expr.CmpOp, t tag) []expr.Any {
	return []expr.Any{
		&expr.Meta{Key: expr.MetaKeyPRIORITY, Register: regDraw},
		&expr.Cmp{Op: op, Register: regDraw, Data: t},
	}
}

func matchCopy() []expr.Any     { return matchTag(expr.CmpOpEq, anyCopy) }
func matchOriginal() []expr.Any { return matchTag(expr.CmpOpNeq, anyCopy) }

// matchUnicastArrival keeps the duplicate of a received packet from being duplicated again. That of a unicast packet
// returns through the loopback interface, and that of a broadcast would go out on the wire.
func matchUnicastArrival() []expr.Any {
	const loopback = 1 // its index in every namespace
	return []expr.Any{
		&expr.Meta{Key: expr.MetaKeyIIF, Register: regDraw},
		&expr.Cmp{Op: expr.CmpOpNeq, Register: regDraw, Data: binary.NativeEndian.AppendUint32(nil, loopback)},
		&expr.Meta{Key: expr.MetaKeyPKTTYPE, Register: regDraw},
		&expr.Cmp{Op: expr.CmpOpEq, Register: regDraw, Data: []byte{unix.PACKET_HOST}},
	}
}

// sendCopy sends a tagged copy of a packet to its destination, and leaves the packet as it was.
func sendCopy(f family, t tag) []expr.Any {
	send := []expr.Any{loadAddress(f, false), &expr.Dup{RegAddr: regAddress}}
	if slices.Equal(t, standIn) { // the address alone does not give the interface if it is link-local
		send = []expr.Any{
			loadAddress(f, false),
			&expr.Meta{Key: expr.MetaKeyOIF, Register: regDraw},
			&expr.Dup{RegAddr: regAddress, RegDev: regDraw, IsRegDevSet: true},
		}
	}
	tagging := []expr.Any{
		&expr.Meta{Key: expr.MetaKeyPRIORITY, Register: regSaved},
		&expr.Immediate{Register: regDraw, Data: t},
		&expr.Meta{Key: expr.MetaKeyPRIORITY, Register: regDraw, SourceRegister: true},
	}
	restore := &expr.Meta{Key: expr.MetaKeyPRIORITY, Register: regSaved, SourceRegister: true}
	return append(slices.Concat(tagging, send), restore)
}

// replace exchanges an original for its stand-in.
func replace(f family) []expr.Any {
	return append(slices.Concat(matchOriginal(), sendCopy(f, standIn)), jump(chainDiscard))
}
