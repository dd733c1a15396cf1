package links

import (
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/gossip/internal/base/pack"
)

// steppedHost records responses, and runs no goroutine, so that the test decides when the responder and a probe run.
type steppedHost struct {
	host
	t    *testing.T
	sent []message
}

func (h *steppedHost) Send(_ string, _ uint8, body []byte) {
	var msg message
	if err := pack.Decode(body, &msg); err != nil {
		h.t.Fatal(err)
	}
	h.sent = append(h.sent, msg)
}

func TestOneRequestStartsOneProbe(t *testing.T) {
	for name, c := range map[string]struct {
		age   int64
		stall time.Duration // between the end of the probe and the responder's next run
	}{
		"a slow responder": {stall: time.Second},
		"an invalid age":   {age: -time.Hour.Milliseconds()},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := &steppedHost{t: t}
				m := Component(h, Config{ProbeInterval: time.Second, ProbeTimeout: time.Second / 2}).API.(*Monitor)
				m.receive("n2", pack.Encode(message{Type: typeProbe, ID: 7, Age: c.age}))
				m.respond(t.Context())
				time.Sleep(100 * time.Millisecond)
				m.probe(t.Context())
				time.Sleep(c.stall)
				m.respond(t.Context())
				if m.probing {
					t.Error("a second probe has started")
				}
				if len(h.sent) != 2 || !h.sent[0].Busy {
					t.Fatalf("sent %+v, want Busy and the outcome", h.sent)
				}
				if r := h.sent[1]; r.Busy || !r.Response || r.Type != typeProbe || r.ID != 7 {
					t.Errorf("sent %+v, want the outcome", r)
				}
			})
		})
	}
}
