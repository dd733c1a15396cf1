package services

import (
	"net/netip"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/internal/services/service"
)

// hintHost delivers hints to the catalog whose index is the member's name.
type hintHost struct {
	component.Host
	cluster []*Catalog
	sent    int
}

func (*hintHost) Understands(netip.AddrPort) bool { return true }

func (h *hintHost) Send(to string, _ uint8, hints []byte) {
	h.sent++
	i, _ := strconv.Atoi(to)
	h.cluster[i].asks.hint(hints, len(h.cluster))
}

// An instance goes down twice within hintMemory, and only the first node watches it.
func TestHintsSpreadAtAFixedCost(t *testing.T) {
	target := service.Target{Addr: netip.MustParseAddrPort("10.0.0.1:80"), Gone: true}
	for _, size := range []int{5, 100, 1000} {
		synctest.Test(t, func(t *testing.T) {
			cluster := make([]*Catalog, size)
			for i := range cluster {
				k := &Catalog{node: &hintHost{cluster: cluster}}
				for j := range size {
					k.residents.ring = append(k.residents.ring, ringMember{name: strconv.Itoa(j), local: i == j})
				}
				k.asks.keepOnly([]service.Target{target}, func(uint64) bool { return i == 0 })
				cluster[i] = k
			}
			probe := func(k *Catalog, result service.Answer) {
				k.asks.of[target.Probe].urgent = false
				k.asks.heard(k.asks.of[target.Probe], result)
			}
			for outage := 1; outage <= 2; outage++ {
				for _, k := range cluster {
					probe(k, service.Accepts)
				}
				probe(cluster[0], service.Dead)
				for range 5 * time.Second / askTick {
					for _, k := range cluster {
						k.sendHints(time.Now())
					}
					time.Sleep(askTick)
				}
				missed, most := 0, 0
				for i, k := range cluster {
					if i > 0 && !k.asks.of[target.Probe].urgent {
						missed++
					}
					most = max(most, k.node.(*hintHost).sent)
					probe(k, service.Dead)
				}
				if missed > size/100 || most > outage*hintFanout {
					t.Errorf("%d nodes, outage %d: %d got no hint, and one has sent %d packets", size, outage, missed, most)
				}
			}
		})
	}
}
