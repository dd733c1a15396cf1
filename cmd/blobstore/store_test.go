package main

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"heartbeat/simulator/testtier"
)

var seeds = flag.Uint64("seeds", 2, "the number of seeds of TestFaultsOverSeeds")

var faults = map[string]func(*cluster){
	"rolling restart": func(c *cluster) {
		for i := range size {
			c.stops[i]()
			time.Sleep(15 * time.Second)
			c.start(i)
			time.Sleep(10 * time.Second)
		}
	},
	"rack cut off": func(c *cluster) {
		c.Partition(c.host(6), c.host(7), c.host(8))
		time.Sleep(time.Minute)
		c.Heal()
	},
	"cold start": func(c *cluster) {
		c.powerOff(c.running()...)
		for i := range size {
			time.Sleep(7 * time.Second)
			c.start(i)
		}
	},
	"partial partition": func(c *cluster) { // two racks reach each other only through the third
		for i := range 9 {
			c.Cut(c.host(i/3), c.host(6+i%3))
		}
		time.Sleep(delay + 4*interval)
		c.Heal()
	},
	"rack dies": func(c *cluster) { c.powerOff(6, 7, 8); time.Sleep(delay + interval) },
	"host dies": func(c *cluster) { c.powerOff(8); time.Sleep(delay + interval) },
}

func TestFaults(t *testing.T) {
	testtier.System(t)
	testFaults(t, 0, 30)
}

func TestFaultsOverSeeds(t *testing.T) {
	testtier.System(t)
	for seed := range *seeds {
		t.Run(fmt.Sprint(seed+1), func(t *testing.T) { testFaults(t, seed+1, 120) })
	}
}

// testFaults allows 1.1 copies for each replica on a host that stays down, and so none if all hosts return.
func testFaults(t *testing.T, seed uint64, blobs int) {
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runCluster(t, seed, blobs, func(c *cluster) {
				var writer sync.WaitGroup
				var done atomic.Bool
				writer.Go(func() {
					for ; !done.Load(); time.Sleep(2 * time.Second) {
						c.write()
					}
				})
				time.Sleep(time.Duration(seed) * time.Millisecond) // the fault meets a write at each of its stages
				fault(c)
				time.Sleep(2 * interval)
				done.Store(true)
				writer.Wait()
				time.Sleep(4 * interval)

				held, copies := 0, c.copiesOf(c.acked[:blobs])
				for _, hash := range c.acked[:blobs] {
					held += len(slices.DeleteFunc(c.holders(hash), func(i int) bool { return c.stops[i] != nil }))
				}
				c.t.Logf("%s: %d copies, %d replicas on dead hosts, %d more writes", name, copies, held, len(c.acked)-blobs)
				if copies*10 > held*11 || len(c.acked) == blobs {
					c.t.Error("too many copies, or no write was acknowledged")
				}
				c.checkBlobs()
			})
		})
	}
}

func TestMinorityNeitherWritesNorCopies(t *testing.T) {
	t.Parallel()
	runCluster(t, 1, 10, func(c *cluster) {
		c.powerOff(3, 4, 5, 6, 7, 8)
		time.Sleep(delay + 4*interval)
		c.expect(0, "POST", "/blobs", nil, 503, "1 of 2 racks")
		c.expect(0, "GET", "/blobs/"+hashOf([]byte("unknown")), nil, 503, "n8 is unavailable")
		if copies := c.copiesOf(c.acked); copies > 0 {
			c.t.Errorf("a minority made %d copies", copies)
		}
	})
}

func TestMaintenance(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	runCluster(t, 1, 20, func(c *cluster) {
		c.expect(8, "POST", "/drain", nil, 400, "for=10m")
		c.expect(8, "POST", "/drain?for=1m", nil, 200, "drained")
		c.powerOff(8)
		time.Sleep(delay + 4*interval)
		if copies := c.copiesOf(c.acked); copies > 0 {
			c.t.Errorf("maintenance caused %d copies", copies)
		}
		time.Sleep(time.Minute) // the node overstays
		c.checkBlobs()
		c.start(8)
		time.Sleep(4 * interval)
		c.checkBlobs()
	})
}

func TestConcurrentDecommissionsLeaveEnoughNodes(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	runCluster(t, 1, 5, func(c *cluster) {
		for _, i := range c.running() {
			go c.request(i, "POST", "/decommission", nil)
		}
		time.Sleep(4 * interval)
		c.expect(0, "POST", "/blobs", []byte("new"), 200, "")
		c.checkBlobs()
	})
}

func TestDecommissionWaitsForAllOwners(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	runCluster(t, 1, 20, func(c *cluster) {
		hash := c.acked[0]
		holders := c.holders(hash)
		corrupt, down, leaving := holders[0], holders[1], holders[2]
		shared := slices.DeleteFunc(slices.Clone(c.acked), func(hash string) bool {
			return !slices.Contains(c.holders(hash), down) || !slices.Contains(c.holders(hash), leaving)
		})
		c.corrupt(corrupt, hash)
		c.powerOff(down)
		c.expect(leaving, "POST", "/decommission", nil, 503, "still moving")
		c.stops[leaving]()
		c.start(leaving)
		time.Sleep(4 * interval)
		for _, hash := range shared {
			c.expect(leaving, "GET", "/replicas/"+hash, nil, 200, "")
		}
		c.expect(leaving, "GET", "/replicas/"+hash+"/verify", nil, 409, "does not own")
		c.expect(leaving, "PUT", "/replicas/"+hashOf(nil), nil, 409, "decommissioned")
		c.start(down)
		time.Sleep(5 * interval)
		c.expect(leaving, "POST", "/decommission", nil, 200, "can be stopped")
		c.expect(corrupt, "GET", "/replicas/"+hash, nil, 200, "")
		c.powerOff(leaving)
		c.checkBlobs()
	})
}

func TestRequestsAvoidUnreachableNodes(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	runCluster(t, 1, 30, func(c *cluster) {
		c.powerOff(5) // some blobs will have only one owner left
		time.Sleep(interval)
		c.host(8).PowerOff()
		synctest.Wait()
		if _, ok := c.Await(interval, func() bool {
			m, _ := c.stores[0].node.View().Member("n8")
			return m.Unreachable
		}); !ok {
			c.t.Fatal("n8 did not become unreachable")
		}
		began := time.Now()
		for _, hash := range c.acked {
			_, blob := c.request(0, "GET", "/blobs/"+hash, nil)
			c.expect(0, "PUT", "/blobs/"+hash, []byte(blob), 200, hash)
		}
		if took := time.Since(began); took >= callTimeout {
			c.t.Errorf("the requests took %v", took)
		}
	})
}

func TestBadBlobs(t *testing.T) {
	t.Parallel()
	runCluster(t, 1, 1, func(c *cluster) {
		hash := c.acked[0]
		c.expect(0, "POST", "/blobs", make([]byte, maxBlob), 200, "")
		c.expect(0, "POST", "/blobs", make([]byte, maxBlob+1), 413, "exceeds 4 MiB")
		c.expect(0, "PUT", "/blobs/"+hash, []byte("other"), 400, "corrupt")
		c.expect(0, "GET", "/replicas/..%2Fpeers.json", nil, 400, "SHA-256")
		c.expect(0, "GET", "/blobs/"+hashOf(nil), nil, 404, "not found")
		for _, i := range c.holders(hash) {
			c.expect(0, "GET", "/blobs/"+hash, nil, 200, "")
			c.corrupt(i, hash)
		}
		for range 2 {
			c.expect(0, "GET", "/blobs/"+hash, nil, 500, "corrupt")
		}
	})
}

func (c *cluster) corrupt(node int, hash string) {
	if err := os.WriteFile(c.disks[node].path("blobs/"+hash), []byte("damaged"), 0o600); err != nil {
		c.t.Fatal(err)
	}
}
