// Package contract states what a peer observes, by UDP and by TCP, of a node under each fault. The tests of the virtual
// engine and of the netns engine run the same scenario and the same checks, so the virtual network cannot drift away
// from the Linux kernel unnoticed.
package contract

import (
	"errors"
	"fmt"
	"net"
	"sync"
	"syscall"
	"testing"
	"time"

	"heartbeat/gossip/wire"
)

// Timeout is how long a Peer waits for a reply or a handshake.
const Timeout = 3 * time.Second

// faults strike one node each, from n2 on. The observer is on the host of n1, whose agent would use up the ICMP errors
// of a rejecting link, so only resets are checked.
var faults = []struct{ step, udp, tcp string }{
	{"for: 12s, link: {from: n1, to: %s, delay: 10ms}", "reply", "reply"},
	{"kill: {nodes: %s}", "refused", "refused"},
	{"kill: {nodes: %s, machine: true}", "silent", "silent"},
	{"for: 12s, pause: {nodes: %s}", "silent", "accepted, then silent"},
	{"for: 12s, pause: {nodes: %s, machine: true}", "silent", "silent"},
	{"for: 500ms, pause: {nodes: %s, machine: true}", "reply", "reply"},
	{"for: 12s, stall: {nodes: %s, late: 300ms}", "reply", "reply"},
	{"for: 12s, partition: {groups: [[%s]]}", "silent", "silent"},
	{"for: 12s, link: {from: %s, to: n1, cut: true}", "silent", "silent"},
	{"for: 12s, link: {from: n1, to: %s, cut: true, only: udp}", "silent", "reply"},
	{"for: 12s, link: {from: n1, to: %s, cut: true, only: tcp}", "reply", "silent"},
	{"for: 12s, link: {from: n1, to: %s, both: true, reset: true, only: tcp}", "reply", "refused"},
}

// Settled is the time in the Scenario at which to call Check.
const Settled = 4 * time.Second

// Scenario returns the scenario with all faults, without its version and name.
func Scenario() string {
	text := fmt.Sprintf("duration: 13s\ncluster: {nodes: %d, warmup: 1s}\ntimeline:\n", len(faults)+1)
	for i, f := range faults {
		text += "  - {at: 100ms, " + fmt.Sprintf(f.step, fmt.Sprint("n", i+2)) + "}\n"
	}
	return text
}

// Peer is the observer's network.
type Peer struct {
	// Exchange sends a packet to the node with that index and returns nil if a packet comes back.
	Exchange func(node int, packet []byte) error
	Dial     func(node int) (net.Conn, error)
}

// Check pings all nodes of the Scenario at once.
func Check(t *testing.T, peer Peer) {
	var all sync.WaitGroup
	defer all.Wait()
	ping := wire.EncodePing(1, "n1")
	for i, f := range faults {
		expect := func(protocol, got, want string) {
			if got != want {
				t.Errorf("%s under {%s}: %s, want %s", protocol, f.step, got, want)
			}
		}
		all.Go(func() { expect("UDP", outcome(peer.Exchange(i+1, ping)), f.udp) })
		all.Go(func() { expect("TCP", peer.stream(i+1, ping), f.tcp) })
	}
}

func (p Peer) stream(node int, ping []byte) string {
	conn, err := p.Dial(node)
	if err != nil {
		return outcome(err)
	}
	if err := RoundTrip(conn, ping); err != nil {
		return "accepted, then " + outcome(err)
	}
	return outcome(nil)
}

// RoundTrip writes the request, waits for a reply and closes conn.
func RoundTrip(conn net.Conn, request []byte) error {
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(Timeout)); err != nil {
		return err
	}
	if _, err := conn.Write(request); err != nil {
		return err
	}
	_, err := conn.Read(make([]byte, 2048))
	return err
}

func outcome(err error) string {
	var timeout net.Error
	switch {
	case err == nil:
		return "reply"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "refused"
	case errors.As(err, &timeout) && timeout.Timeout():
		return "silent"
	}
	return err.Error()
}
