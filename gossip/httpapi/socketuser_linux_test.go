package httpapi

import (
	"errors"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
)

// SocketUser falls back to a table of all sockets, which would hide a broken query.
func TestKernelIsAskedForOneSocket(t *testing.T) {
	for _, listen := range []string{"127.0.0.1:0", ":0"} { // the second one is dual-stack
		ln, err := net.Listen("tcp", listen)
		if err != nil {
			t.Fatal(err)
		}
		defer ln.Close()
		conn, err := net.DialTCP("tcp", nil, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: ln.Addr().(*net.TCPAddr).Port})
		if err != nil {
			t.Fatal(err)
		}
		client, server := conn.LocalAddr().(*net.TCPAddr), conn.RemoteAddr().(*net.TCPAddr)
		want := func(what string, local, remote *net.TCPAddr, owned bool) {
			t.Helper()
			uid, found, err := querySocket(local.AddrPort(), remote.AddrPort())
			if err != nil || found != owned || found && uid != os.Geteuid() {
				t.Errorf("%s of %s: user %d, found %v, %v", what, listen, uid, found, err)
			}
		}
		want("the client", client, server, true)
		want("a socket that is not accepted", server, client, false)
		accepted, err := ln.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer accepted.Close()
		want("the server", server, client, true)
		want("the listener", server, &net.TCPAddr{IP: client.IP, Port: 1}, false)
		_ = conn.CloseWrite()
		want("a half-closed client", client, server, true)
		_ = conn.Close()
		want("a closed client", client, server, false)
	}
}

func TestFailedLookupIsNoRefusal(t *testing.T) {
	var g guard
	g.policy.Store(new(policy))
	p := g.refusal(caller{role: RoleRead, unknown: errors.New("permission denied")}, RoleAdmin)
	if p.Status != http.StatusServiceUnavailable || !strings.Contains(p.Detail, "permission denied") {
		t.Errorf("got %+v", p)
	}
}
