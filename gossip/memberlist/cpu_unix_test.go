//go:build unix

package memberlist_test

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	upstream "github.com/hashicorp/memberlist"

	"heartbeat/gossip/memberlist"
)

// TestIdleCPU prints the CPU time of idle clusters on real sockets, for `make compare-memberlist`.
func TestIdleCPU(t *testing.T) {
	if *compare == "" {
		t.Skip("a measurement; run make compare-memberlist")
	}
	const size, period = 12, 60 * time.Second
	cpu := func() time.Duration {
		var usage syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
			t.Fatal(err)
		}
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	for _, a := range []arm{plain, ours} {
		var nodes []*program
		for i := range size {
			p := loopbackProgram(fmt.Sprint("n", i))
			p.conf.Ping = nil // it would record every ack
			var err error
			if a == plain {
				p.list, err = upstream.Create(p.conf)
			} else {
				p.list, err = memberlist.Create(p.conf)
			}
			if nodes = append(nodes, p); err == nil {
				_, err = p.Join([]string{fmt.Sprint("127.0.0.1:", nodes[0].conf.BindPort)})
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(10 * time.Second)
		before := cpu()
		time.Sleep(period)
		fmt.Printf("Idle CPU time of %s with %d nodes: %v per node and second\n", a, size, (cpu()-before)/size/(period/time.Second))
		for _, p := range nodes {
			_ = p.Shutdown()
		}
	}
}
