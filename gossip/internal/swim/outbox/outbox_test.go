package outbox

import (
	"context"
	"fmt"
	"math"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"heartbeat/gossip/internal/base/budget"
	"heartbeat/gossip/internal/base/health"
	"heartbeat/gossip/internal/base/packet"
	"heartbeat/gossip/internal/boards"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// fake is a node that sends nothing.
type fake struct {
	Node
	offered []membership.Input
}

func (f *fake) Offer(in membership.Input) bool {
	f.offered = append(f.offered, in)
	return true
}
func (*fake) Go(func(context.Context)) bool                    { return true }
func (*fake) Send(netip.AddrPort, []byte) bool                 { return true }
func (*fake) Detour(budget.Class, []membership.Target, []byte) {}
func (*fake) DetourToSuccessor([]membership.Target, []byte)    {}
func (*fake) SendAsEngine(membership.Target, []byte) bool      { return true }

func book() *peers.PeerTable {
	return peers.NewPeerTable(9, func(int) time.Duration { return time.Minute })
}

func newOutbox(node Node) *Outbox {
	b := book()
	return New(node, Config{Name: "n1", Cluster: "blue", PacketSize: 1400, RetransmitMult: 4, PeerTable: b,
		Scheduler: budget.NewScheduler(time.Second, health.New(time.Second, time.Second/2)),
		State:     boards.New(struct{ boards.Node }{}, boards.Config{Nodes: b.Size})})
}

// What a node is told is what another one knew.
func TestFindingsTravel(t *testing.T) {
	node := new(fake)
	o := newOutbox(node)
	for _, want := range []membership.Findings{
		{Subject: "n9", Incarnation: 3, Age: 200 * time.Millisecond, Witnesses: []string{"n2", "n3"}, Refused: []bool{true, false}, Hearers: []string{"n4"}, Before: 1500 * time.Millisecond, Asker: "n5"},
		{Subject: "n9", Incarnation: 3, Witnesses: []string{"n2"}, Refused: []bool{false}, Before: -ageUnit},
		{Subject: "n9", Hearers: []string{"n4"}, AcceptedFrom: "n6", AcceptedAfter: time.Hour},
		{Subject: "n9", Incarnation: 3, Witnesses: []string{}, Before: 0},
	} {
		msg, err := wire.Decode(encodeTestimony(membership.Testify{Findings: want}, 1400))
		if err != nil {
			t.Fatal(err)
		}
		node.offered = nil
		o.HearTestimony(msg.(*wire.Testimony))
		if diff := cmp.Diff([]membership.Input{membership.Testified{Findings: want}}, node.offered, cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("told (-), and arrived (+):\n%s", diff)
		}
	}
}

// With the longest names, too, what is queued can be sent, and has a quorum of witnesses and somebody who hears.
func TestTestimonyQueueHasRoomForAQuorum(t *testing.T) {
	const longest = 128 // bytes of a name
	long := func(prefix string, count int) []string {
		names := make([]string, count)
		for i := range names {
			names[i] = prefix + fmt.Sprintf("%0*d", longest-len(prefix), i)
		}
		return names
	}
	subject := long("s", 1)[0]
	for _, tt := range []struct{ packet, witnesses, hearers, wantWitnesses, wantHearers int }{
		{1400, 5, 2, 5, 1},
		{1400, 5, 0, 5, 0},
		{1400, 1, 4, 1, 4},
		{1400, wire.MaxWitnesses, 4, 5, 1},
		{1024, 5, 4, 3, 1},
		{9000, 5, 4, 5, 4},
		{9000, wire.MaxWitnesses, 4, 11, 3},
		{65507, wire.MaxWitnesses, 4, 11, 3},
	} {
		o := New(new(fake), Config{PacketSize: tt.packet, RetransmitMult: 4, PeerTable: book()})
		witnesses := long("w", tt.witnesses)
		refused := make([]bool, len(witnesses))
		refused[len(refused)-1] = true
		o.Testify(membership.Testify{Subject: subject, Incarnation: math.MaxUint32, Witnesses: witnesses, Refused: refused,
			Hearers: long("h", tt.hearers), Age: time.Hour, Before: time.Hour})
		sent := o.testimonies.Take(packet.Message, tt.packet-packet.MaxFrame+packet.Message)
		if len(sent) != 1 {
			t.Errorf("%+v: %d messages", tt, len(sent))
			continue
		}
		msg, err := wire.Decode(sent[0])
		if err != nil {
			t.Fatal(err)
		}
		m := msg.(*wire.Testimony)
		if len(m.Witnesses) != tt.wantWitnesses || len(m.Hearers) != tt.wantHearers {
			t.Errorf("%+v: %d witnesses and %d hearers travel", tt, len(m.Witnesses), len(m.Hearers))
		}
		if m.Witnesses[len(m.Witnesses)-1] != witnesses[len(witnesses)-1] {
			t.Errorf("%+v: the newest witness is left out", tt)
		}
		if want := uint16(1) << (tt.wantWitnesses - 1); m.Refused != want {
			t.Errorf("%+v: refused %b, want %b", tt, m.Refused, want)
		}
	}
}

// What does not fit into half a packet is left out, the oldest first.
func TestTestimonyQueueKeepsTheNewest(t *testing.T) {
	o := newOutbox(new(fake))
	names := make([]string, wire.MaxWitnesses)
	for i := range names {
		names[i] = fmt.Sprint(i, strings.Repeat("x", 100))
	}
	o.Testify(membership.Testify{Subject: "n1", Incarnation: 1, Witnesses: names[:2]})
	o.Testify(membership.Testify{Subject: "n1", Incarnation: 1, Witnesses: names, Age: 1000 * time.Hour})
	o.Testify(membership.Testify{Subject: "n2", Incarnation: 1, Witnesses: names[:1]})
	o.Testify(membership.Testify{Subject: "n3", Incarnation: 1, Witnesses: names[:1], Quietly: true})
	if n := o.testimonies.Len(); n != 2 {
		t.Fatalf("%d messages wait, want one for each subject", n)
	}
	for _, b := range o.testimonies.Take(0, 1400) {
		msg, err := wire.Decode(b)
		if err != nil {
			t.Fatal(err)
		}
		m := msg.(*wire.Testimony)
		if len(b) > 700 || m.Witnesses[len(m.Witnesses)-1] != names[len(names)-1] && m.Subject == "n1" {
			t.Errorf("%d bytes about %s by %d witnesses", len(b), m.Subject, len(m.Witnesses))
		}
		if m.Subject == "n1" && (len(m.Witnesses) < 5 || m.Age != 65535) {
			t.Errorf("about n1: age %d, witnesses %q", m.Age, m.Witnesses)
		}
	}
}

// Requests and their responses leave room for urgent evidence, and are not gossiped: the core asks again.
func TestRequestsLeaveRoomForEvidence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, to := newOutbox(new(fake)), make([]membership.Target, 2)
		findings := membership.Findings{Subject: "n3", Incarnation: 1, Witnesses: []string{"n2"}, Before: -1}
		request := findings
		request.Asker = "n1"
		for range 1000 {
			o.Testify(membership.Testify{Findings: request, Quietly: true, To: to})
			o.Testify(membership.Testify{Findings: findings, Quietly: true, To: to[:1]})
		}
		o.Testify(membership.Testify{Findings: findings, Quietly: true, To: to})
		granted := o.cfg.Scheduler.Stats().Granted
		if granted["repair"] > budget.Burst+1 || granted["evidence"] != 2 || o.testimonies.Len() != 0 {
			t.Errorf("granted %v, and %d messages wait for gossip", granted, o.testimonies.Len())
		}
	})
}

func TestQuorumOverTheBudgetIsGossipedUntilItIsRefuted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, to := newOutbox(new(fake)), make([]membership.Target, budget.MaxGrant)
		for _, subject := range []string{"n7", "n8", "n9", "n3", "n4", "n5", "n6"} {
			findings := membership.Findings{Subject: subject, Witnesses: []string{"n2"}}
			o.Testify(membership.Testify{Findings: findings, Quietly: true, To: to})
		}
		if got := o.testimonies.Take(0, 1400); len(got) != 2 {
			t.Errorf("%d messages are gossiped, want the last 2", len(got))
		}
		o.Withdraw("n5")
		if got := o.testimonies.Take(0, 1400); len(got) != 1 {
			t.Errorf("after a refutation, %d messages are gossiped, want 1", len(got))
		}
	})
}
