package kernelfault

import (
	"errors"
	"fmt"
	"math"
	"net/netip"
	"regexp"
	"slices"
	"sync"
	"time"
)

const (
	// MaxPeers bounds the peers of one fault, so that a fault fits into one
	// netlink transaction with others.
	MaxPeers = 2048

	// MaxPorts bounds the ports of one fault, for the same reason.
	MaxPorts = 256

	// MaxFaults bounds the faults that one table has at a time.
	MaxFaults = 256

	// MaxDelay bounds a fault's delay: longer ones would fill the queue of held
	// packets, and every protocol gives up before.
	MaxDelay = time.Minute
)

var idPattern = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[a-z0-9-]{1,32}$`) })

// Validate says all that is wrong with a fault. What an effect needs of the
// kernel is not its business.
func (f Fault) Validate() error {
	var errs []error
	report := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if !idPattern().MatchString(f.ID) {
		report("the ID %q is not 1 to 32 lowercase letters, digits and dashes", f.ID)
	}
	switch f.Only {
	case "", UDP, TCP, All:
	default:
		report("invalid only %q: use %q, %q or %q, or omit it", f.Only, UDP, TCP, All)
	}
	if f.TTL <= 0 || f.TTL > MaxTTL {
		report("the TTL is %v, but must be more than 0 and at most %v", f.TTL, MaxTTL)
	}
	errs = append(errs, checkPeers(f.Peers)...)
	if len(f.Ports) > MaxPorts {
		report("%d ports, but a fault has at most %d", len(f.Ports), MaxPorts)
	}
	if slices.Contains(f.Ports, 0) {
		report("port 0 is invalid: use 1 to 65535")
	}
	errs = append(errs, f.Effect.check()...)
	if f.Only == TCP && (f.Effect.Duplicate != 0 || f.Effect.Reorder != 0) {
		report("only is %q, but duplicate and reorder apply only to UDP packets", TCP)
	}
	if len(errs) == 0 {
		return nil
	}
	return fmt.Errorf("fault %q: %w", f.ID, errors.Join(errs...))
}

func checkPeers(peers []netip.Addr) []error {
	if len(peers) == 0 {
		return []error{errors.New("no peers: specify at least one address")}
	}
	if len(peers) > MaxPeers {
		return []error{fmt.Errorf("%d peers, but a fault has at most %d", len(peers), MaxPeers)}
	}
	var errs []error
	seen := make(map[netip.Addr]bool, len(peers))
	for _, p := range peers {
		a := p.Unmap()
		switch {
		case !a.IsValid():
			errs = append(errs, errors.New("a peer without an address"))
			continue
		case a.Zone() != "":
			errs = append(errs, fmt.Errorf("peer %v: an address with a zone is not supported", p))
		case a.IsUnspecified() || a.IsMulticast() || a.IsLoopback():
			errs = append(errs, fmt.Errorf("peer %v is not the address of another host", p))
		case seen[a]:
			errs = append(errs, fmt.Errorf("peer %v is listed twice", p))
		}
		seen[a] = true
	}
	for _, p := range peers[1:] {
		if p.IsValid() && peers[0].IsValid() && p.Unmap().Is4() != peers[0].Unmap().Is4() {
			return append(errs, errors.New("the peers mix IPv4 and IPv6: use one fault per address family"))
		}
	}
	return errs
}

func (e Effect) check() []error {
	var errs []error
	report := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	for _, p := range []struct {
		name  string
		value float64
	}{{"loss", e.Loss}, {"duplicate", e.Duplicate}, {"reorder", e.Reorder}} {
		if math.IsNaN(p.value) || p.value < 0 || p.value > 1 {
			report("%s %v is not a share from 0 to 1", p.name, p.value)
		}
	}
	if e.Delay < 0 || e.Delay > MaxDelay {
		report("the delay is %v, but must be from 0 to %v", e.Delay, MaxDelay)
	}
	if e.Jitter < 0 || e.Jitter > max(e.Delay, 0) {
		report("the jitter is %v, but must be from 0 to the delay, %v", e.Jitter, e.Delay)
	}
	if e.Reorder > 0 && e.Delay == 0 {
		report("reorder requires a delay: packets are reordered by skipping it")
	}
	if e.Rate < 0 {
		report("the rate is %d bits per second, but must not be negative", e.Rate)
	}
	if e == (Effect{}) {
		report("no effect: specify cut, reject, reset, loss, duplicate, delay, jitter, reorder or rate")
	}
	return errs
}

// OnlyDuplicates reports whether the effect leaves received packets alone, and changes only those that are sent.
func (e Effect) OnlyDuplicates() bool { return e.Duplicate > 0 && e == Effect{Duplicate: e.Duplicate} }

func (e Effect) rejects() bool { return e.Reject || e.Reset }

// shapes tells whether packets must be held for the effect.
func (e Effect) shapes() bool { return e.Delay > 0 || e.Rate > 0 }

// concerns tells whether a fault has to do with a protocol.
func (f Fault) concerns(p Protocol) bool {
	if p == otherProtocols {
		return f.Only == All && len(f.Ports) == 0
	}
	return f.Only == "" || f.Only == All || f.Only == p
}

// affects reports whether a fault applies to a packet from or to one of its peers.
func (f Fault) affects(p packet) bool {
	if f.Outbound != p.flow.outbound || !f.concerns(p.protocol) {
		return false
	}
	source, destination := uint16(p.flow.ports>>16), uint16(p.flow.ports)
	return len(f.Ports) == 0 || slices.Contains(f.Ports, source) || slices.Contains(f.Ports, destination)
}
