package leadrun

import (
	"errors"
	"net"
	"net/url"
	"strings"
	"time"

	"heartbeat/gossip/httpapi"
)

// clockCheck verifies that the agent's deadlines are times of this host's clock. Boot IDs alone cannot tell: a sandbox
// can hide or replace them, and can hide the offset of a time namespace. So it also compares the clocks' readings.
type clockCheck struct {
	id    string // gossip.ClockID
	local bool   // the agent's address is on this host

	agreed     bool // an event with the ID agreedID has arrived in time
	agreedID   string
	staleSince time.Duration // when the first of the late events since then arrived
}

// clockSlack is how old an event may be to prove that the agent's clock is not behind.
const clockSlack = time.Second

var errOtherClock = errors.New("it runs on another host, or in a time namespace that hides its offset")

// check returns an error if the agent has another clock, and otherwise whether the event may be used.
func (k *clockCheck) check(now time.Duration, ev httpapi.LeadEvent) (usable bool, err error) {
	if ev.Until == 0 {
		return true, nil
	}
	if !k.local && (ev.Clock != k.id || k.id == "") {
		return false, errOtherClock
	}
	switch age := now - time.Duration(ev.Until) + milliseconds(ev.LeftMS); {
	case age < -time.Millisecond: // sent in the future, so its deadline would be too late
		return false, errOtherClock
	case age <= clockSlack:
		k.agreed, k.agreedID, k.staleSince = true, ev.Clock, 0
	case k.agreed && k.agreedID == ev.Clock: // only delayed
	case k.staleSince == 0 || now-k.staleSince <= clockSlack: // a paused process reads its backlog in one burst
		if k.staleSince == 0 {
			k.staleSince = now
		}
		return false, nil
	default:
		return false, errOtherClock
	}
	return true, nil
}

func isLocal(address string) bool {
	if strings.HasPrefix(address, "unix:") {
		return true
	}
	if u, err := url.Parse(address); err == nil && u.Host != "" {
		address = u.Host
	}
	host, _, err := net.SplitHostPort(address)
	return err == nil && (host == "localhost" || net.ParseIP(host).IsLoopback())
}
