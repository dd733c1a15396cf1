package services

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/internal/services/service"
	"heartbeat/membership"
)

type refereeHost struct {
	component.Host
	connections, sent int
}

func (h *refereeHost) Send(string, uint8, []byte) { h.sent++ }

func (h *refereeHost) MayConnect() bool {
	h.connections--
	return h.connections >= 0
}

func TestLargeReferencesNeedRoomInTheBudget(t *testing.T) {
	now := time.Now()
	owner := &membership.Member{Name: "n1", Addr: netip.MustParseAddrPort("10.0.0.1:7946"), State: membership.Failed, Since: now}
	for instances, want := range map[int]int{1: 3, 333: 1} {
		list := service.Find(service.Facts{
			Now:    now,
			Member: func(string) *membership.Member { return owner },
			Answer: func(service.Target) service.Answer { return service.Accepts },
			Slots: func(yield func(service.Slot) bool) {
				for i := range instances {
					body := &service.Body{Name: "web", ID: fmt.Sprint(i), Port: uint16(1 + i), State: service.Passing}
					if !yield(service.Slot{Owner: owner.Name, Body: body}) {
						return
					}
				}
			},
		})
		host := &refereeHost{connections: 1}
		(&Catalog{node: host}).giveReferences(list, []string{"a", "b", "c"})
		if host.sent != want {
			t.Errorf("%d instances: %d responses, want %d", instances, host.sent, want)
		}
	}
}
