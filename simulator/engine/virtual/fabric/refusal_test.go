package fabric_test

import (
	"testing"
	"time"

	"heartbeat/simulator/engine/virtual/fabric"
)

// Only a machine that is up, and on which nobody listens, refuses a packet; the answer takes the way back, and is of its time.
func TestWhoRefusesPackets(t *testing.T) {
	for _, tt := range []struct {
		name   string
		befall func(n *fabric.Network, b *fabric.Endpoint)
		want   bool
	}{
		{"it runs", func(*fabric.Network, *fabric.Endpoint) {}, false},
		{"its process was killed", func(_ *fabric.Network, b *fabric.Endpoint) { b.Kill() }, true},
		{"its machine is off", func(_ *fabric.Network, b *fabric.Endpoint) { b.Crash() }, false},
		{"it is frozen", func(_ *fabric.Network, b *fabric.Endpoint) { b.Freeze() }, false},
		{"it was killed and cut off", func(n *fabric.Network, b *fabric.Endpoint) {
			b.Kill()
			n.SetLinks(all(fabric.Link{Cut: true}))
		}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			pair(t, fabric.Link{Delay: time.Millisecond}, func(t *testing.T, n *fabric.Network, a, b *fabric.Endpoint) {
				tt.befall(n, b)
				began := time.Now()
				if _, err := a.WriteTo([]byte("x"), addr(1)); err != nil {
					t.Fatal(err)
				}
				time.Sleep(1500 * time.Microsecond)
				if a.Refused(nodeAddr(1), began) {
					t.Error("the answer is there before it can be")
				}
				time.Sleep(time.Millisecond)
				if got := a.Refused(nodeAddr(1), began); got != tt.want {
					t.Errorf("refused: %v, want %v", got, tt.want)
				}
				if a.Refused(nodeAddr(1), time.Now()) {
					t.Error("an answer of before counts for later packets")
				}
				b.Thaw()
			})
		})
	}
}
