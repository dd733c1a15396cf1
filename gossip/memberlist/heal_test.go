//go:build system

package memberlist_test

import (
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

// A node that was cut off returns with dead messages about healthy members. A receiver that lists only one other member
// has no witness to ask, and must probe that member itself.
func TestStaleDeadMessagesRemoveNoHealthyMember(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	t.Run("on the larger side", func(t *testing.T) {
		for seed := range uint64(40) {
			simulate(t, seed, ours, func(t *testing.T, c *cluster) {
				c.form(2)
				c.arm = plain
				c.nodes = append(c.nodes, c.start("n2", 2, c.nodes[0]))
				time.Sleep(10 * time.Second)
				c.Partition(c.nodes[2].host)
				time.Sleep(6*time.Second + time.Duration(seed)*75*time.Millisecond)
				c.Heal()
				time.Sleep(10 * time.Second)
				if len(c.nodes[0].recorded("event leave n1"))+len(c.nodes[1].recorded("event leave n0")) > 0 {
					t.Error("n0 or n1 has reported that the other left")
				}
			})
		}
	})
	t.Run("on the node that returns", func(t *testing.T) {
		for seed := range uint64(30) {
			simulate(t, seed, ours, func(t *testing.T, c *cluster) {
				c.form(6)
				lone := c.nodes[5]
				c.Partition(lone.host)
				time.Sleep(time.Minute)
				c.Heal()
				before := len(lone.recorded("event leave"))
				time.Sleep(10 * time.Second)
				if after := lone.recorded("event leave")[before:]; len(after) > 0 {
					t.Errorf("after the partition: %q", after)
				}
			})
		}
	})
}
