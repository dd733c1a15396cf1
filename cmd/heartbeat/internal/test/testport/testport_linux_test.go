package testport

import (
	"os/exec"
	"sync"
	"testing"
)

func TestAReservedPortIsFreeWhileProcessesStart(t *testing.T) {
	var starters sync.WaitGroup
	t.Cleanup(starters.Wait)
	for range 2 {
		starters.Go(func() {
			for t.Context().Err() == nil {
				_ = exec.Command("/nonexistent").Run() // the fork is what matters
			}
		})
	}
	for range 200 {
		Listen(t)
	}
}
