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

// Otherwise, releases of sessions and readmissions would wait for as long as the network is slow.
func TestLateAnswersConfirmTheView(t *testing.T) {
	inCutCluster(t, 5, time.Minute, func(t *testing.T, c *cutCluster) {
		networkOf(t).SetDelay(700 * time.Millisecond)
		time.Sleep(time.Minute)
		confirmed := 0
		for range 10 { // the delay varies, so a single answer can be later than all recent ones
			if c.all[4].viewIsCurrent() {
				confirmed++
			}
		}
		if confirmed < 7 {
			t.Errorf("all members answer, but only %d of 10 checks confirm the view", confirmed)
		}
		for _, n := range c.all[:3] {
			networkOf(t).hostOf(n).PowerOff()
		}
		if c.all[4].confirmMajority() {
			t.Error("two of five confirm a majority")
		}
	})
}
