package lifecycle

import (
	"fmt"
	"testing"
	"time"

	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/simulator/engine/virtual/fabric"
	"heartbeat/simulator/testtier"
)

// The silent members are not even suspect yet. A young cluster has no stable view to count among.
func TestConfirmMajority(t *testing.T) {
	for _, age := range []time.Duration{5 * time.Second, time.Minute} {
		for silent, want := range []bool{true, true, true, false, false} {
			t.Run(fmt.Sprint(silent, " of 6 after ", age), func(t *testing.T) {
				harness.InCutCluster(t, 6, age, func(t *testing.T, c *harness.CutCluster) {
					for _, n := range c.All[:silent] {
						harness.NetworkOf(t).HostOf(n).PowerOff()
					}
					if got := harness.ConfirmMajority(c.All[5]); got != want {
						t.Errorf("got %t, want %t", got, want)
					}
				})
			})
		}
	}
}

// Otherwise, releases of sessions and readmissions would wait for as long as the network is slow.
func TestLateAnswersConfirmTheView(t *testing.T) {
	harness.InCutCluster(t, 5, time.Minute, func(t *testing.T, c *harness.CutCluster) {
		harness.NetworkOf(t).SetDelay(700 * time.Millisecond)
		time.Sleep(time.Minute)
		confirmed := 0
		for range 10 { // the delay varies, so a single answer can be later than all recent ones
			if harness.Poller(c.All[4]).ViewIsCurrent() {
				confirmed++
			}
		}
		if confirmed < 7 {
			t.Errorf("all members answer, but only %d of 10 checks confirm the view", confirmed)
		}
		for _, n := range c.All[:3] {
			harness.NetworkOf(t).HostOf(n).PowerOff()
		}
		if harness.ConfirmMajority(c.All[4]) {
			t.Error("two of five confirm a majority")
		}
	})
}

// Any eight members would be enough of a sample if they were all on this node's side.
func TestConfirmMajorityHearsFromAMajority(t *testing.T) {
	testtier.System(t)
	harness.InCutCluster(t, 24, time.Minute, func(t *testing.T, c *harness.CutCluster) {
		n := c.All[23]
		began := time.Now()
		if !harness.ConfirmMajority(n) {
			t.Fatal("all members answer, but there is no majority")
		}
		heard := 1
		for _, m := range harness.Detector(n).Others() {
			if !harness.Detector(n).LastHeard(m).Before(began) {
				heard++
			}
		}
		if 2*heard <= len(c.All) {
			t.Errorf("%d of %d members have confirmed a majority", heard, len(c.All))
		}
	})
}

func TestDistantMembersConfirmTheMajorityWithoutUDP(t *testing.T) {
	harness.InFilteredCluster(t, "340 ms", 3, nil, func(t *testing.T, c *harness.Filtered) {
		c.Network.SetLinks(func(_, _ int, proto fabric.Proto) fabric.Link {
			return fabric.Link{Cut: proto == fabric.UDP, Delay: 170 * time.Millisecond}
		})
		time.Sleep(30 * time.Second)
		for i, n := range c.Nodes {
			if m := n.ConfirmMajority(); !m.MayAct() {
				t.Errorf("all members answer, but n%d has no majority: %+v", i+1, m)
			}
		}
	})
}
