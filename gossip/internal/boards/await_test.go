package boards

import (
	"context"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

func TestAwaitTakesARoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		c := newCluster(t, ctx, 40)
		writer := c.keepers[netip.MustParseAddrPort("10.0.0.0:7946")]
		for _, text := range []string{"first", "changed", "changed"} {
			if err := writer.Post("key", 2, []byte(text)); err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			if silent, err := writer.Await(ctx); err != nil || time.Since(began) > writer.cfg.GossipInterval/2 {
				t.Errorf("%s: Await returned %v, %v after %v", text, silent, err, time.Since(began))
			}
			for addr, k := range c.keepers {
				if slots := k.Snapshot().Of("n0"); len(slots) != 2 || string(slots[1].Body) != text {
					t.Errorf("%s: the member at %v has %v", text, addr, slots)
				}
			}
		}
		cancel()
		c.routines.Wait()
	})
}
