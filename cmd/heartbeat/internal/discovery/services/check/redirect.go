package check

import (
	"errors"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"syscall"
)

// maxRequests bounds a chain of redirects, as in Consul.
const maxRequests = 10

var (
	errRedirectLoop = errors.New("too many redirects")
	errRedirectAway = errors.New("redirected to an address that is not this host or in services.networks")
)

func (c Check) redirect(next *http.Request, via []*http.Request) error {
	switch {
	case !c.FollowRedirects || slices.Contains(c.Status, next.Response.StatusCode):
		return http.ErrUseLastResponse
	case len(via) >= maxRequests:
		return errRedirectLoop
	}
	return nil
}

// dialer confines redirects to the check's own host and MayReach. It tests the address that is dialed, because a name
// can resolve differently each time.
func (c Check) dialer(address string) *net.Dialer {
	if host, _, _ := net.SplitHostPort(address); !c.FollowRedirects || host == c.Host() {
		return new(net.Dialer)
	}
	return &net.Dialer{Control: func(_, resolved string, _ syscall.RawConn) error {
		if to, err := netip.ParseAddrPort(resolved); err != nil || c.MayReach == nil || !c.MayReach(to.Addr()) {
			return errRedirectAway
		}
		return nil
	}}
}
