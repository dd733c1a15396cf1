//go:build system

package lifecycle

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/membership"
	"heartbeat/simulator/gossiptest"
	"heartbeat/simulator/testtier"
)

// A record takes about 40 bytes. A worker gets the list from its seed, and from the two members that confirm its leave.
func TestWorkerCopiesTheRecordsOnlyThreeTimes(t *testing.T) {
	testtier.System(t)
	t.Run("the seed's digest confirms the join", func(t *testing.T) { checkWorkerCost(t, nil) })
	t.Run("its gossip does", func(t *testing.T) {
		checkWorkerCost(t, func(c *gossip.Config) { c.SyncDigest, c.SyncInterval = false, 0 })
	})
}

func checkWorkerCost(t *testing.T, edit func(*gossip.Config)) {
	const departed, bytesPerRecord = 60, 140
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 3, edit)
		work := func() (sent uint64, records int) {
			before := net.BytesSent()
			f.Add(false)
			time.Sleep(2 * time.Second)
			worker := f.Nodes[3]
			records = worker.View().Count(membership.Left)
			if err := worker.Leave(t.Context()); err != nil {
				t.Fatal(err)
			}
			f.PowerOff(3)
			return net.BytesSent() - before, records
		}
		time.Sleep(time.Minute)
		first, _ := work()
		for range departed - 1 {
			work()
		}
		time.Sleep(time.Minute) // memberlist forgets them
		if last, records := work(); records != departed || last > first+departed*bytesPerRecord {
			t.Errorf("a worker that got %d records cost %d bytes, and the first one %d", records, last, first)
		}
	})
}

func TestLeaveAfterALongHistoryCopiesItOnce(t *testing.T) {
	testtier.System(t)
	const departed, bytesPerRecord = 600, 60
	var records []membership.Record
	for i := range departed {
		records = append(records, membership.Record{
			Name: fmt.Sprint("w", i), Addr: netip.MustParseAddrPort("10.9.0.1:7946"), State: membership.Left, Age: time.Hour,
		})
	}
	gossiptest.Run(t, 1, func(t *testing.T, net *gossiptest.Network) {
		f := harness.NewFleet(t, net, 1, nil)
		harness.RestoreRecords(f.Nodes[0], records)
		f.Add(false)
		for worker := range 9 {
			f.Add(false)
			time.Sleep(5 * time.Second)
			if worker > 0 { // the other confidant must take over
				net.Cut(f.Host(2), f.Host(worker%2))
			}
			before := net.BytesSent()
			if err := f.Nodes[2].Leave(t.Context()); err != nil {
				t.Error(err)
			}
			if sent := net.BytesSent() - before; sent > departed*bytesPerRecord {
				t.Errorf("leave %d took %d bytes", worker, sent)
			}
			f.PowerOff(2)
		}
	})
}
