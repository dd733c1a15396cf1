package gossip

import (
	"testing"
	"time"

	"heartbeat/gossip/internal/base/budget"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
	"heartbeat/simulator/engine/virtual/fabric"
)

func (c *filtered) passOnlyTCP() {
	c.filter(func(_, _ int, proto fabric.Proto) fabric.Link { return fabric.Link{Cut: proto == fabric.UDP} })
}

func TestReturnSpreadsWithoutUDP(t *testing.T) {
	inFilteredCluster(t, "a host is frozen until its verdict", 20, nil, func(t *testing.T, c *filtered) {
		others := c.nodes[:19]
		await := func(limit time.Duration, ok func(verdicts int) bool) {
			t.Helper()
			for end := time.Now().Add(limit); ; time.Sleep(100 * time.Millisecond) {
				verdicts := 0
				for _, n := range others {
					verdicts += n.View().Count(membership.Failed)
				}
				if ok(verdicts) {
					return
				}
				if time.Now().After(end) {
					t.Fatalf("%d verdicts after %v", verdicts, limit)
				}
			}
		}
		c.passOnlyTCP()
		time.Sleep(10 * time.Second)
		c.endpoints[19].Freeze()
		c.filter(func(from, to int, proto fabric.Proto) fabric.Link {
			return fabric.Link{Cut: proto == fabric.UDP || from == 19 || to == 19}
		})
		await(time.Minute, func(verdicts int) bool { return verdicts == len(others) })
		c.passOnlyTCP()
		c.endpoints[19].Thaw()
		await(time.Minute, func(verdicts int) bool { return verdicts < len(others) })
		await(10*time.Second, func(verdicts int) bool { return verdicts == 0 }) // each hop may wait for its budget
	})
}

func TestDetoursStayWithinTheBudget(t *testing.T) {
	inFilteredCluster(t, "a flood of evidence", 3, nil, func(t *testing.T, c *filtered) {
		c.passOnlyTCP()
		time.Sleep(10 * time.Second)
		peer := c.nodes[1].Self()
		message, err := wire.Encode(&wire.Testimony{Subject: "nobody", Incarnation: 1, Asker: "n1"})
		c.must(err)
		for range 500 {
			c.nodes[0].detector.Detour(budget.Evidence, []membership.Target{{Name: peer.Name, Addr: peer.Addr}}, message)
		}
		if refused := c.nodes[0].Stats().Budget.Postponed["evidence"]; refused < 400 || refused == 500 {
			t.Errorf("the budget refused %d of 500 connections at once", refused)
		}
	})
}
