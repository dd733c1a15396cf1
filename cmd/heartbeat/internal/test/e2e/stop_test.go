//go:build unix && system

package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/testtier"
)

// Two of three voters are alive but have lost their Raft state, so nobody answers the candidate's withdrawal.
func TestStopWithoutAQuorumIsALeave(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents := startCluster(t, 4)
	n1, n4 := agents[0], agents[3]
	eventually(t, func() error {
		if out, status := n1.command("lead", "voters", "n1", "n2", "n3", "--new"); status != 0 {
			return errors.New(out)
		}
		return nil
	})
	for _, a := range agents[1:3] {
		if err := a.stop(); err != nil {
			t.Fatal(err)
		}
		if err := os.Remove(filepath.Join(a.home, "voter")); err != nil {
			t.Fatal(err)
		}
		a.start()
	}
	eventually(t, n4.sees(4, 0, 0))
	eventually(t, func() error {
		if all, err := n4.client.Leads(t.Context()); err != nil || len(all.Voters) != 3 {
			return fmt.Errorf("n4 lists %+v: %v", all, err)
		}
		if n1.metrics()["heartbeat_lead_voter"] != 0 {
			return errors.New("n1 still has a quorum")
		}
		return nil
	})
	waiting := make(chan struct{})
	heard := sync.OnceFunc(func() { close(waiting) })
	go func() {
		defer heard()
		_ = n4.client.HoldLead(t.Context(), "db", httpapi.HoldRequest{}, func(httpapi.LeadEvent) error {
			heard()
			return nil
		})
	}()
	<-waiting
	began := time.Now()
	if err := n4.stop(); err != nil || time.Since(began) > 8*time.Second {
		t.Errorf("the stop took %v: %v", time.Since(began), err)
	}
	t.Logf("the stop took %v", time.Since(began))
	eventually(t, n1.sees(3, 0, 1))
}
