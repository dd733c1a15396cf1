package containerfault

import (
	"fmt"
	"net"
	"testing"
)

// In `lb1 lb2,app,@host`, lb2 takes over the virtual IP 192.0.2.100, which lb1 keeps too, and loses its Docker address.
func TestPeersFollowAddresses(t *testing.T) {
	p := &Partition{
		Groups:        [][]string{{"lb1"}, {"lb2", "app", HostName}},
		Targets:       []Target{{}, {Group: 1, Addresses: []string{"192.0.2.3"}}, {Group: 1}},
		hostAddresses: parseAddresses([]string{"192.0.2.1"}),
	}
	for _, addresses := range [][]string{{"192.0.2.2", "192.0.2.100"}, {"192.0.2.3"}, {"192.0.2.4"}} {
		p.sides = append(p.sides, side{addresses: parseAddresses(addresses)})
	}
	conn, _ := net.Pipe()
	_ = conn.Close()
	lb2 := &helper{conn: conn, replies: make(chan string)}
	close(lb2.replies)
	lb2.latest.Store(&report{Addresses: parseAddresses([]string{"192.0.2.100"})})
	p.sides[1].helper = lb2

	(&watcher{p: p}).followAddresses(t.Context())
	for i, want := range []string{"{[192.0.2.1 192.0.2.3 192.0.2.4] [192.0.2.1]}", "{[192.0.2.2] []}", "{[192.0.2.2] []}"} {
		peers := p.peers(i)
		if got := fmt.Sprintf("{%v %v}", peers.Peers, peers.Outbound); got != want {
			t.Errorf("target %d has the peers %s, want %s", i, got, want)
		}
	}
}
