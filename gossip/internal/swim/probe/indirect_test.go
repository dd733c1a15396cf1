package probe

import (
	"bytes"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// relays is a network on which only the first few relays that are asked respond. Like memberlist, they send a nack only
// if the request asks for one.
type relays struct {
	*network
	responsive int32
	asked      atomic.Int32
}

func (r *relays) Send(to netip.AddrPort, message []byte) bool {
	indirect := false
	_ = wire.NewPeeker("", nil).Peek(message, func(s wire.Seen) { indirect = s.Kind == wire.IndirectPing })
	if !indirect {
		return r.network.Send(to, message)
	}
	wantsNack := !bytes.Equal(message, wire.WithoutNack(bytes.Clone(message)))
	if r.asked.Add(1) > r.responsive || !wantsNack {
		return true
	}
	return r.network.Send(to, message)
}

// Rule 2: the relays' nacks show that this node is not the one that is cut off.
func TestAccusationNeedsNacks(t *testing.T) {
	const large = smallCluster + 1
	for name, c := range map[string]struct {
		members           byte
		asked, responsive int32
		accused           bool
	}{
		"all relays":                     {large, 3, 3, true},
		"most relays":                    {large, 3, 2, true},
		"one of three":                   {large, 3, 1, false},
		"one of two":                     {large, 2, 1, false},
		"two of four":                    {large, 4, 2, false},
		"one of three in a small one":    {smallCluster, 3, 1, true},
		"no relay of a small cluster":    {smallCluster, 3, 0, false},
		"probe.indirect is 0, and large": {large, 0, 0, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := (&network{direct: lost, relayed: lost}).start(t, c.members)
			r := &relays{network: n, responsive: c.responsive}
			n.prober.node = r
			n.prober.cfg.IndirectProbes = int(c.asked)
			n.prober.Probe(t.Context(), member(2))
			time.Sleep(5 * time.Second)
			if accused, asked := told[membership.Accused](n), r.asked.Load(); accused != c.accused || asked != c.asked {
				t.Errorf("%s: accused is %v after %d requests, want %v after %d", name, accused, asked, c.accused, c.asked)
			}
		})
	}
}
