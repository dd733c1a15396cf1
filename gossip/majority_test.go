package gossip

import (
	"fmt"
	"testing"
	"time"
)

// The silent members are not even suspect yet. A young cluster has no stable view to count among.
func TestConfirmMajority(t *testing.T) {
	for _, age := range []time.Duration{5 * time.Second, time.Minute} {
		for silent, want := range []bool{true, true, true, false, false} {
			t.Run(fmt.Sprint(silent, " of 6 after ", age), func(t *testing.T) {
				inCutCluster(t, 6, age, func(t *testing.T, c *cutCluster) {
					for _, n := range c.all[:silent] {
						networkOf(t).hostOf(n).PowerOff()
					}
					if got := c.all[5].confirmMajority(); got != want {
						t.Errorf("got %t, want %t", got, want)
					}
				})
			})
		}
	}
}
