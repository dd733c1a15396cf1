package links

import (
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/base/pack"
	"heartbeat/gossip/internal/links/link"
	"heartbeat/membership"
)

// echoingHost has a peer that answers echoes after rtt, unless they are lost.
type echoingHost struct {
	udpOnlyHost
	monitor *Monitor
	rtt     time.Duration
	loses   func() bool
}

func (h *echoingHost) SendTestPacket(to string, _ uint8, body []byte) {
	var echo message
	if pack.Decode(body, &echo) != nil || h.loses() {
		return
	}
	answer := pack.Encode(message{Type: echo.Type, ID: echo.ID, Seq: echo.Seq, Response: true})
	time.AfterFunc(h.rtt, func() { h.monitor.receive(to, answer) })
}

func (h *echoingHost) Ping(context.Context, membership.Member, time.Duration) (time.Duration, bool) {
	return 0, false
}

// probeOnce returns the state that `links --probe` finds, or 0.
func (h *echoingHost) probeOnce(t *testing.T) (state link.State) {
	synctest.Test(t, func(t *testing.T) {
		h.view = viewOf(t, "peer")
		h.monitor = Component(h, Config{ProbeInterval: time.Second, ProbeTimeout: 400 * time.Millisecond}).API.(*Monitor)
		h.monitor.probe(t.Context())
		for _, o := range h.monitor.probed {
			state = o.State
		}
		time.Sleep(time.Second)
	})
	return state
}

func TestProbeNamesLossOnASlowLink(t *testing.T) {
	const seeds = 40
	for _, c := range []struct {
		loss        float64 // in each direction
		least, most int
	}{{0.02, 0, 0}, {0.15, 35, seeds}} {
		named := 0
		for seed := range uint64(seeds) {
			random := rand.New(rand.NewPCG(seed, 0))
			h := &echoingHost{rtt: 220 * time.Millisecond}
			h.loses = func() bool { return random.Float64() > (1-c.loss)*(1-c.loss) }
			if h.probeOnce(t) == link.Lossy {
				named++
			}
		}
		if named < c.least || named > c.most {
			t.Errorf("with a loss of %v each way, %d of %d probes name it", c.loss, named, seeds)
		}
	}
}

// A process that is being killed answers fitfully, and then not at all.
func TestPeerThatStopsDuringATestIsNotLossy(t *testing.T) {
	sent := 0
	h := &echoingHost{rtt: time.Millisecond, loses: func() bool {
		sent++
		return sent > 40 || sent%2 == 0
	}}
	if state := h.probeOnce(t); state != 0 {
		t.Errorf("the link is %v", state)
	}
}

// backloggedHost has a peer whose kernel accepts connections, but that is late with its replies.
type backloggedHost struct{ udpOnlyHost }

func (backloggedHost) Dial(netip.AddrPort, time.Duration) (net.Conn, error) {
	conn, _ := net.Pipe()
	return conn, nil
}

func TestAcceptedConnectionIsNotBlockedTCP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := Config{ProbeInterval: time.Second, ProbeTimeout: time.Second, TCP: true}
		m := Component(backloggedHost{udpOnlyHost{idleHost{view: viewOf(t, "peer")}}}, cfg).API.(*Monitor)
		m.probe(t.Context())
		if len(m.probed) != 1 || m.probed[0].State != link.OK {
			t.Errorf("the probe found %+v", m.probed)
		}
	})
}
