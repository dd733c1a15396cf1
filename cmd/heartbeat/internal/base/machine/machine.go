// Package machine identifies the host that a process runs on, and opens connections from it. The default name, data
// directory and key of an agent follow from these facts.
//
// The functions are variables so that package agentsim can run many hosts in one process. Nothing else sets them.
package machine

import (
	"context"
	"net"
	"os"
	"strings"
)

var (
	// Name returns the host name, or "".
	Name = func() string {
		name, _ := os.Hostname()
		return name
	}

	// ID returns the ID of the installation, or "". A cloned disk may have that of its original.
	ID = func() string {
		id, _ := os.ReadFile("/etc/machine-id")
		return strings.TrimSpace(string(id))
	}

	// Addrs returns the addresses of the host's interfaces.
	Addrs = net.InterfaceAddrs

	// Dial opens a connection that is not one of a running node's.
	Dial = new(net.Dialer).DialContext
)

// Dialer is Dial as a method.
type Dialer struct{}

// DialContext calls Dial.
func (Dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	return Dial(ctx, network, address)
}
