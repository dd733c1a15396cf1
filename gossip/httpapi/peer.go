package httpapi

import (
	"net"
	"os/user"
	"strconv"
	"sync"
)

// peer is the process at the other end of a Unix socket, as the kernel recorded it when it connected.
type peer struct {
	uid    uint32
	groups []uint32 // primary and supplementary
	pid    int      // 0 if unknown
	name   func() string
}

// peerOf returns nil for other connections, and if the system does not identify the peer.
func peerOf(conn net.Conn) (p *peer) {
	socket, ok := conn.(*net.UnixConn)
	if !ok {
		return nil
	}
	raw, err := socket.SyscallConn()
	if err != nil || raw.Control(func(fd uintptr) { p = peerCredentials(int(fd)) }) != nil || p == nil {
		return nil
	}
	p.name = sync.OnceValue(func() string {
		id := strconv.FormatUint(uint64(p.uid), 10)
		if u, err := user.LookupId(id); err == nil {
			return u.Username
		}
		return id
	})
	return p
}
