package links

import (
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/base/pack"
	"heartbeat/gossip/internal/incident"
	"heartbeat/gossip/internal/links/link"
)

// A test without a result refutes nothing, but its host may have been repaired.
func TestIncidentIsConfirmedOnlyIfEachOfItsHostsIsFaulty(t *testing.T) {
	for untested, want := range map[string]bool{"": true, "sick2": false} {
		synctest.Test(t, func(t *testing.T) {
			var m *Monitor
			host := answeringHost{idleHost{view: viewOf(t, "sick1", "sick2", "well1", "well2")}, nil}
			host.respond = func(member string, request message) {
				response := message{ID: request.ID, Response: true}
				for _, peer := range request.Peers {
					if member != untested && peer != untested {
						o := link.Observation{Peer: peer, State: link.UDPBlocked, At: time.Now()}
						response.Links = append(response.Links, encodeLink(o, o.At))
					}
				}
				go m.receive(member, pack.Encode(response))
			}
			m = Component(host, Config{ProbeInterval: time.Second, ProbeTimeout: time.Second}).API.(*Monitor)
			known := []incident.Incident{{
				Kind: link.UDPBlocked.String(), Fault: incident.NoUDP,
				From: []string{"sick1", "sick2"}, To: []string{"well1", "well2"},
			}}
			if confirmed, _ := m.confirm(t.Context(), known, nil); (confirmed != nil) != want {
				t.Errorf("without a result for %q, the confirmed incidents are %v", untested, confirmed)
			}
		})
	}
}
