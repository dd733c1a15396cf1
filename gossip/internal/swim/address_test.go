package swim

import (
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
)

func TestOnlyANewNodeThatCanMoveExpectsABetterAddress(t *testing.T) {
	for bind, want := range map[string]bool{"0.0.0.0": true, "::": true, "eth0": true, "10.0.0.1": false} {
		d := &Detector{started: time.Now()}
		d.cfg.Config = &memberlist.Config{BindAddr: bind}
		if got := d.expectsBetterAddress(); got != want {
			t.Errorf("bound to %s: got %v", bind, got)
		}
		d.started = d.started.Add(-2 * bootTime)
		if d.expectsBetterAddress() {
			t.Errorf("bound to %s, it still does after the boot", bind)
		}
	}
}
