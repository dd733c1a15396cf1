//go:build system

package transport

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"runtime"
	"syscall"
	"testing"

	"heartbeat/simulator/testtier"
)

// Where any address can be bound, as keepalived wants it, one that has gone is noticed all the same.
func TestAnAddressThatCanBeBoundNeedNotBeHere(t *testing.T) {
	testtier.System(t)
	runtime.LockOSThread() // for good: the thread ends with the test, and the namespace with it
	err := syscall.Unshare(syscall.CLONE_NEWNET)
	testtier.Need(t, err == nil, fmt.Sprintf("a network namespace of its own (%v)", err))
	err = os.WriteFile("/proc/sys/net/ipv4/ip_nonlocal_bind", []byte("1"), 0)
	testtier.Need(t, err == nil, fmt.Sprintf("a writable /proc/sys (%v)", err))
	gone := netip.MustParseAddr("10.0.0.5")
	if !canBind(gone) {
		t.Fatal("it cannot be bound")
	}
	var tr Transport
	tr.socks.Store(&sockets{ip: netip.IPv4Unspecified()})
	tr.selection.last = choice{addr: gone, iface: "eth0", home: "eth0"}
	if addr, err := tr.Follow(); !errors.Is(err, ErrAddressGone) {
		t.Errorf("it tells the others %v (%v)", addr, err)
	}
}
