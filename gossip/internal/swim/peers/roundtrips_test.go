package peers

import (
	"os"
	"testing"
	"time"
)

func TestDistanceIsToldFromASlowProcess(t *testing.T) {
	const ms, timeout = time.Millisecond, 400 * time.Millisecond
	b := NewPeerTable(1, lingerOf(time.Minute))
	b.Joined("a", bookAddr)
	for _, step := range []struct {
		name    string
		do      func()
		rtt     time.Duration // of the answer that follows
		distant bool
	}{
		{"a near member", func() {}, ms, false},
		{"its first late answer", func() {}, 900 * ms, false},
		{"a prompt handshake", func() { b.Dialed("a", ms, nil) }, 900 * ms, false},
		{"a long handshake", func() { b.Dialed("a", 450*ms, nil) }, 460 * ms, true},
		{"a slow process far away", func() {}, 1500 * ms, false},
		{"a dial that timed out", func() { b.Dialed("a", 600*ms, os.ErrDeadlineExceeded) }, 1800 * ms, true},
		{"a distance well within the timeout", func() {}, 260 * ms, false},
		{"a return", func() { b.Gone("a", time.Now()); b.Joined("a", bookAddr) }, 1800 * ms, false},
		{"a round trip near the timeout, without a handshake", func() {}, 410 * ms, true},
	} {
		step.do()
		b.Answered("a", step.rtt)
		if rtt, distant := b.Distant("a", timeout); rtt != step.rtt || distant != step.distant {
			t.Errorf("after %s, the round trip is %v, and distant is %v", step.name, rtt, distant)
		}
	}
	b.Dialed("a", 600*ms, os.ErrDeadlineExceeded)
	if _, distant := b.Distant("a", timeout); !distant {
		t.Error("a dial that times out after the ack makes the member near")
	}
	b.Gone("a", time.Now())
	b.Answered("a", time.Second)
	if rtt, distant := b.Distant("a", timeout); rtt != 0 || distant {
		t.Errorf("a departed member has the round trip %v, and distant is %v", rtt, distant)
	}
}
