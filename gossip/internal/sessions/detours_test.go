package sessions

import (
	"testing"
	"time"

	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/internal/sessions/session"
	"heartbeat/membership"
)

func TestOnlyAnAnswerPreventsTheRelaySearch(t *testing.T) {
	request := session.Letter{Deltas: []byte{1}}
	for _, tt := range []struct {
		name     string
		received session.Letter
		search   bool
	}{
		{"answer", session.Letter{Taken: []session.Taken{{}}}, false},
		{"answer with a request", session.Letter{Taken: []session.Taken{{}}, Deltas: []byte{1}}, false},
		{"request over a link that is cut one way", request, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			links, now := detours{}, time.Unix(1, 0)
			links.sending(now, &session.Out{To: "n2", Letter: request})
			links.received(now, "n2", &tt.received)
			if got := links.sending(now.Add(time.Second), &session.Out{To: "n2", Letter: request}); got != tt.search {
				t.Errorf("search is %v, want %v", got, tt.search)
			}
		})
	}
}

// searchRecorder is a host that knows no relay.
type searchRecorder struct {
	component.Host
	searched bool
}

func (*searchRecorder) View() *membership.View        { return new(membership.View) }
func (*searchRecorder) Unicast(string, uint8, []byte) {}
func (h *searchRecorder) UnicastViaRelay(_ string, _ uint8, _ []byte, search bool) {
	h.searched = search
}

func TestBulkTransfersAreNotCopiedToSeveralRelays(t *testing.T) {
	for size, want := range map[int]bool{maxSearched: true, maxSearched + 1: false} {
		h := new(searchRecorder)
		hostNode{h}.SendLetter("n2", make([]byte, size), true)
		if h.searched != want {
			t.Errorf("%d bytes: search is %v, want %v", size, h.searched, want)
		}
	}
}
