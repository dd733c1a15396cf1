package links

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/base/pack"
	"heartbeat/gossip/internal/incident"
)

// answeringHost passes each message to respond.
type answeringHost struct {
	idleHost
	respond func(member string, request message)
}

func (answeringHost) Name() string                     { return "self" }
func (answeringHost) Lives([]string) map[string]uint32 { return nil }
func (answeringHost) Understands(netip.AddrPort) bool  { return true }
func (answeringHost) Overdue(string)                   {}
func (answeringHost) RTT(string) (time.Duration, bool) { return 0, false }
func (h answeringHost) Send(member string, _ uint8, body []byte) {
	var request message
	if pack.Decode(body, &request) == nil {
		h.respond(member, request)
	}
}

// A member ends the incidents of an ordinary notice after three repetitions are missing.
func TestNoticeOfDelaysIsRareOnlyForMembersThatHoldIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m *Monitor
		notices := map[string]int{}
		host := answeringHost{idleHost{view: viewOf(t, "current", "unlucky", "declining")}, nil}
		began, every := time.Now(), noticeEvery(host.Known())
		host.respond = func(member string, request message) {
			if member == "unlucky" && time.Since(began) < every {
				return
			}
			notices[member]++
			m.receive(member, pack.Encode(message{ID: request.ID, Response: true, Delays: member != "declining"}))
		}
		m = Component(host, Config{ProbeInterval: time.Second, ProbeTimeout: time.Second}).API.(*Monitor)
		var w watch
		w.result.Found = []incident.Incident{
			{Kind: incident.Slow, Fault: incident.Delay, From: []string{"self"}, To: []string{"current"}},
		}
		for range 5 {
			m.notify(t.Context(), &w, nil)
			time.Sleep(every + time.Second)
		}
		for member, want := range map[string]int{"current": 1, "unlucky": 1, "declining": 5} {
			if notices[member] != want {
				t.Errorf("%s has received %d notices, want %d", member, notices[member], want)
			}
		}
	})
}
