package gossip

import (
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/membership"
)

func TestListFromBeforeARollIsNotMerged(t *testing.T) {
	inFilteredCluster(t, "8 nodes", 8, nil, func(t *testing.T, c *filtered) {
		parts := c.nodes[0].parts()
		var stale []*memberlist.Node
		for _, n := range c.nodes[1:] {
			stale = append(stale, &memberlist.Node{Name: n.cfg.Name, State: memberlist.StateDead})
		}
		merge := parts.Delegate.(memberlist.MergeDelegate).NotifyMerge
		parts.Lock.Lock()
		parts.Apply(membership.Restore{Subject: "n2"})
		parts.Lock.Unlock()
		if merge(stale) == nil {
			t.Error("a list that has seven live members as dead was merged just after a roll")
		}
		c.must(merge(stale[:2]))
		time.Sleep(5 * time.Second)
		c.must(merge(stale))
	})
}
