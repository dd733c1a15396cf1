package httpapi

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"heartbeat/gossip/usertext"
)

// MinTokenLength is the minimum length of a token in bytes, so that it cannot be guessed.
const MinTokenLength = 16

// maxTokenLength bounds a token by what fits into a header.
const maxTokenLength = 1024

// unixPrefix marks the address of a unix socket.
const unixPrefix = "unix:"

// Listen opens the API's listener at host:port, [v6]:port or unix:/path. A Unix socket gets mode 0600. A stale socket
// file is replaced, and one that is in use is an error that wraps syscall.EADDRINUSE. Closing the listener removes the
// socket file.
//
// On Linux, unix:@name is an abstract socket, which has no file. As with a loopback address, every user in the network
// namespace can connect to it.
func Listen(ctx context.Context, address string) (net.Listener, error) {
	path, isUnix := strings.CutPrefix(address, unixPrefix)
	if !isUnix {
		ln, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
		if err != nil {
			return nil, fmt.Errorf("cannot listen on %s for the API: %w", address, err)
		}
		return ln, nil
	}
	if err := checkSocketPath(path); err != nil {
		return nil, fmt.Errorf("cannot listen on %s for the API: %w", address, err)
	}
	if isAbstract(path) {
		ln, err := new(net.ListenConfig).Listen(ctx, "unix", path)
		if err != nil {
			return nil, fmt.Errorf("cannot listen on %s for the API: %w", address, err)
		}
		return ln, nil
	}
	if err := clearStaleSocket(ctx, path); err != nil {
		return nil, fmt.Errorf("cannot listen on %s for the API: %w", address, err)
	}
	// The mode is set before bind, so that there is no moment at which others
	// could connect; where that has no effect the Chmod below does it.
	private := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(keepPrivate)
	}}
	ln, err := private.Listen(ctx, "unix", path)
	if err != nil {
		return nil, fmt.Errorf("cannot listen on %s for the API: %w", address, err)
	}
	if err := ensureMode(path, 0o600); err != nil {
		_ = ln.Close()
		return nil, fmt.Errorf("cannot protect the API's socket: %w", err)
	}
	return ln, nil
}

// ensureMode makes no needless chmod, which some file systems refuse.
func ensureMode(path string, mode os.FileMode) error {
	if info, err := os.Stat(path); err == nil && info.Mode().Perm() == mode {
		return nil
	}
	return os.Chmod(path, mode)
}

// isAbstract tells whether a unix socket of that name has no file.
func isAbstract(path string) bool { return runtime.GOOS == "linux" && strings.HasPrefix(path, "@") }

// checkSocketPath refuses what the system calls an invalid argument, or takes for something else.
func checkSocketPath(path string) error {
	most := len(syscall.RawSockaddrUnix{}.Path) - 1
	switch {
	case path == "" || path == "@":
		return errors.New("the socket has no name: give its path, as in unix:/run/heartbeat/agent.sock")
	case len(path) > most:
		return fmt.Errorf("the socket's path has %d bytes, and the limit is %d: choose a shorter one", len(path), most)
	}
	return nil
}

// clearStaleSocket removes a socket file that nobody listens on.
func clearStaleSocket(ctx context.Context, path string) error {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case err != nil:
		return err
	case info.Mode().Type() != os.ModeSocket:
		return fmt.Errorf("%s exists and is not a socket: remove it, or choose another path", path)
	}
	conn, err := (&net.Dialer{Timeout: 2 * time.Second}).DialContext(ctx, "unix", path)
	switch {
	case err == nil:
		_ = conn.Close()
		return fmt.Errorf("another agent is listening there: %w", syscall.EADDRINUSE)
	case errors.Is(err, syscall.ECONNREFUSED):
		return os.Remove(path)
	}
	return fmt.Errorf("cannot determine whether another agent uses it: %w", err)
}

// CheckExposure rejects an address that other hosts can reach, unless a token or client certificates (mutual TLS)
// protect it. Loopback addresses and Unix sockets are always accepted. A host name is local only if all its addresses
// are.
func CheckExposure(address string, hasToken, hasMTLS bool) error {
	if hasToken || hasMTLS || strings.HasPrefix(address, unixPrefix) {
		return nil
	}
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return fmt.Errorf("the API's address %q is neither host:port nor unix:/path: %w", address, err)
	}
	local, err := isLoopback(host)
	if err != nil {
		return fmt.Errorf("cannot determine whether the API address %q is local: %w", address, err)
	}
	if !local {
		return fmt.Errorf("the API's address %s is reachable from other hosts, which could then change this node: "+
			"set api.roles, api.token_file or api.tls.client_ca, or listen on 127.0.0.1, [::1] or unix:/path", address)
	}
	return nil
}

func isLoopback(host string) (bool, error) {
	if host == "" {
		return false, nil // all interfaces
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Unmap().IsLoopback(), nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	addrs, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return false, err
	}
	remote := slices.ContainsFunc(addrs, func(ip netip.Addr) bool { return !ip.Unmap().IsLoopback() })
	return len(addrs) > 0 && !remote, nil
}

// ReadTokenFile reads a bearer token: one line in a file that other users
// cannot read (usertext.CheckPrivate). Errors never show the content.
func ReadTokenFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", fmt.Errorf("cannot read the API's token: %w", err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return "", fmt.Errorf("cannot read the API's token: %w", err)
	}
	if err := usertext.CheckPrivate(path, info); err != nil {
		return "", fmt.Errorf("token file %w", err)
	}
	data, err := usertext.Read(f, 2*maxTokenLength)
	if err != nil {
		return "", fmt.Errorf("cannot read the API's token from %s: %w", path, err)
	}
	token := strings.TrimSpace(string(data))
	if err := checkToken(token); err != nil {
		return "", fmt.Errorf("token file %s: %w", path, err)
	}
	return token, nil
}

func checkToken(token string) error {
	switch {
	case len(token) < MinTokenLength || len(token) > maxTokenLength:
		return fmt.Errorf("the token has %d bytes: %d to %d are needed", len(token), MinTokenLength, maxTokenLength)
	case strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }):
		return errors.New("the token contains a space or a character that is not printable ASCII")
	}
	return nil
}

// LoadTLS reads the API's certificate and private key from PEM files. If clientCA is set, clients must present a
// certificate that it issued (mutual TLS).
func LoadTLS(cert, key, clientCA string) (*tls.Config, error) {
	pair, err := usertext.ReadKeyPair(cert, key)
	if err != nil {
		return nil, fmt.Errorf("cannot use the API's certificate %s with key %s: %w", cert, key, err)
	}
	cfg := &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{pair}}
	if clientCA == "" {
		return cfg, nil
	}
	pem, err := usertext.ReadPEM(clientCA)
	if err != nil {
		return nil, fmt.Errorf("cannot read the API's client CA: %w", err)
	}
	cfg.ClientCAs = x509.NewCertPool()
	if !cfg.ClientCAs.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("the API's client CA %s contains no PEM certificate", clientCA)
	}
	cfg.ClientAuth = tls.RequireAndVerifyClientCert
	return cfg, nil
}

// hash is what tokens are compared by: of equal length whatever was sent, so
// that the time of the comparison tells nothing.
func hash(token string) [sha256.Size]byte { return sha256.Sum256([]byte(token)) }
