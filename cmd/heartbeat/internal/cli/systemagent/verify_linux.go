package systemagent

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"heartbeat/cmd/heartbeat/internal/base/wait"
)

// acceptWithin is how long a server may take to accept a connection.
const acceptWithin = 10 * time.Second

// Verify refuses a connection to a local process unless its user is root, the system agent's, or that of this process.
// A Unix socket may also be served by the owner of its directory, which is how a caller selects another user's agent.
// Connections to other hosts pass.
func (Verifier) Verify(ctx context.Context, address string, conn net.Conn) error {
	// systemd gives the data directory to the unit's user, also if an override names another one.
	dirs := []string{DataDir}
	var uid int
	var err error
	switch conn := conn.(type) {
	case *net.UnixConn:
		if !strings.HasPrefix(address, "@") { // not RemoteAddr, which is a name that the server chose
			dirs = append(dirs, filepath.Dir(address))
		}
		uid, err = socketUser(conn)
	case *net.TCPConn:
		client, server := conn.LocalAddr().(*net.TCPAddr), conn.RemoteAddr().(*net.TCPAddr)
		if !isLocal(server.IP, client.IP) {
			return nil
		}
		uid, err = portUser(ctx, server.AddrPort(), client.AddrPort())
	default:
		err = errors.ErrUnsupported
	}
	if err != nil {
		return fmt.Errorf("cannot determine which user listens there: %v", err)
	}
	if uid == 0 || uid == os.Geteuid() {
		return nil
	}
	for _, dir := range dirs {
		if info, err := os.Stat(dir); err == nil && int(info.Sys().(*syscall.Stat_t).Uid) == uid {
			return nil
		}
	}
	name := strconv.Itoa(uid)
	if agent, err := user.Lookup(User); err == nil && agent.Uid == name {
		return nil
	}
	if u, err := user.LookupId(name); err == nil {
		name = u.Username
	}
	return fmt.Errorf("a process of user %s listens there, which is not the system agent", name)
}

// isLocal reports whether an address is one of this host's. The kernel connects to most of them from the same address,
// but to a secondary one from the primary.
func isLocal(server, client net.IP) bool {
	if server.IsLoopback() || server.Equal(client) {
		return true
	}
	own, _ := net.InterfaceAddrs() // a sandbox may forbid netlink
	for _, address := range own {
		if network, ok := address.(*net.IPNet); ok && network.IP.Equal(server) {
			return true
		}
	}
	return false
}

func socketUser(conn *net.UnixConn) (int, error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, err
	}
	var cred *syscall.Ucred
	failed := raw.Control(func(fd uintptr) {
		cred, err = syscall.GetsockoptUcred(int(fd), syscall.SOL_SOCKET, syscall.SO_PEERCRED)
	})
	if err = errors.Join(failed, err); err != nil {
		return 0, err
	}
	return int(cred.Uid), nil
}

// portUser returns the user whose process has accepted a connection. The listener would not do: it may have changed
// hands since.
func portUser(ctx context.Context, server, client netip.AddrPort) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, acceptWithin)
	defer cancel()
	for delay := time.Millisecond; ; delay = min(2*delay, time.Second) {
		for _, table := range []string{"tcp", "tcp6"} { // a dual-stack listener has its IPv4 connections in tcp6
			if table == "tcp" && !server.Addr().Unmap().Is4() {
				continue
			}
			uid, found, err := findSocket("/proc/net/"+table, procAddress(server, table), procAddress(client, table))
			if found || err != nil && (table == "tcp" || !errors.Is(err, fs.ErrNotExist)) { // IPv6 may be disabled
				return uid, err
			}
		}
		if !wait.For(ctx, delay) {
			return 0, errors.New("no process has accepted the connection")
		}
	}
}

// findSocket skips a socket without an inode. No process has it, because it is not yet accepted or already closed, and
// the kernel may then show root as its user.
func findSocket(table, local, remote string) (uid int, found bool, err error) {
	f, err := os.Open(table)
	if err != nil {
		return 0, false, err
	}
	defer f.Close()
	const uidColumn, inodeColumn = 7, 9
	lines, ends := bufio.NewScanner(f), ": "+local+" "+remote+" "
	for lines.Scan() {
		if !strings.Contains(lines.Text(), ends) {
			continue
		}
		if columns := strings.Fields(lines.Text()); len(columns) > inodeColumn && columns[inodeColumn] != "0" {
			uid, err = strconv.Atoi(columns[uidColumn])
			return uid, err == nil, err
		}
	}
	return 0, false, lines.Err()
}

// procAddress spells an address as the kernel's tables do: 32-bit words in the host's byte order.
func procAddress(address netip.AddrPort, table string) string {
	ip, text := address.Addr().As16(), ""
	words := ip[:]
	if table == "tcp" {
		words = ip[12:]
	}
	for ; len(words) > 0; words = words[4:] {
		text += fmt.Sprintf("%08X", binary.NativeEndian.Uint32(words))
	}
	return fmt.Sprintf("%s:%04X", text, address.Port())
}
