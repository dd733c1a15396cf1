package services

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/internal/services/service"
	"heartbeat/membership"
)

const (
	// mutePings span more than a second, because Linux sends a peer only one ICMP error per second.
	mutePings   = 3
	pingSpacing = askTimeout / 2
	// signLasts is how long a packet or an ICMP error counts as a sign of life.
	signLasts = 3 * time.Second
	// directLasts is how long a gossip port that refuses connections is not tried again.
	directLasts = 30 * time.Second
)

// handshakes decides whether accepted connections prove anything about the hosts of members that are gone. The kernel
// of a frozen host accepts connections, and so does a service mesh for a deleted pod. The gossip port exposes both: it
// accepts too, but nothing answers there, and the host does not refuse UDP as it would after the agent's exit.
//
// A test is part of a probe, and so under its rate limit. The instances of a host share one. The zero value is ready.
type handshakes struct {
	mu    sync.Mutex
	hosts map[netip.AddrPort]*hostTest // by gossip address
}

// hostTest is the latest test of one host.
type hostTest struct {
	answer  service.Answer
	expires time.Time
	turn    chan struct{} // full while a probe uses the other fields
}

// keepOnly forgets the hosts whose member is back, or whose instances are no longer probed.
func (h *handshakes) keepOnly(targets []service.Target) {
	h.mu.Lock()
	defer h.mu.Unlock()
	kept := make(map[netip.AddrPort]*hostTest)
	for _, t := range targets {
		if test := h.hosts[t.Agent]; test != nil && t.Gone {
			kept[t.Agent] = test
		}
	}
	h.hosts = kept
}

func (h *handshakes) of(agent netip.AddrPort) *hostTest {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.hosts == nil {
		h.hosts = make(map[netip.AddrPort]*hostTest)
	}
	if h.hosts[agent] == nil {
		h.hosts[agent] = &hostTest{turn: make(chan struct{}, 1)}
	}
	return h.hosts[agent]
}

// verify returns the answer of a target that has accepted a connection: Accepts, Mute or NotKnown.
func (h *handshakes) verify(ctx context.Context, node component.Host, t service.Target) service.Answer {
	test := h.of(t.Agent)
	test.turn <- struct{}{}
	defer func() { <-test.turn }()
	if !time.Now().Before(test.expires) {
		answer, lasts := testHost(ctx, node, membership.Member{Name: t.Member, Addr: t.Agent}, test.answer)
		test.answer, test.expires = answer, time.Now().Add(lasts)
	}
	if ctx.Err() != nil {
		return service.NotKnown
	}
	return test.answer
}

func testHost(ctx context.Context, node component.Host, m membership.Member, before service.Answer,
) (answer service.Answer, lasts time.Duration) {
	since := time.Now().Add(-signLasts)
	responds := func() bool { return node.Refused(m, since) || node.LastHeard(m).After(since) }
	conn, err := node.Dial(m.Addr, askTimeout)
	switch dialed := answerOf(err); {
	case dialed == service.NotKnown:
		return before, askEvery
	case dialed == service.Refused:
		return service.Accepts, directLasts
	case dialed == service.Silent && before == service.Mute: // a frozen host's accept queue fills up
	case dialed == service.Silent: // only the gossip port is blocked, or a SYN was lost
		return service.Accepts, askBackoff
	case node.PingOn(ctx, conn, m.Name, askTimeout):
		return service.Accepts, askEvery
	}
	for sent := 0; !responds(); sent++ {
		if sent == mutePings {
			return service.Mute, askEvery
		}
		if _, answered := node.Ping(ctx, m, pingSpacing); answered {
			break
		}
	}
	return service.Accepts, askEvery
}
