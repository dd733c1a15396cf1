package gossip

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"heartbeat/gossip/internal/services/service"
)

// ServiceState is how an instance of a service is doing.
type ServiceState uint8

// The states. The last two are what others say of an instance that nobody
// watches any more; no node tells them of its own.
const (
	ServiceStarting  ServiceState = iota + 1 // no check has decided yet: no traffic
	ServicePassing                           // it gets traffic
	ServiceWarning                           // it gets traffic, and somebody should look
	ServiceFailing                           // its checks fail: no traffic
	ServiceDraining                          // an operator took it out: no new traffic
	ServiceLost                              // its node is gone: no traffic
	ServiceUnwatched                         // its node is silent, or this node is cut off, but the instance itself accepts connections
)

// String returns the state as one word, such as "passing"; "unknown" for the
// zero ServiceState.
func (s ServiceState) String() string { return service.State(s).String() }

// MarshalText returns the state as one word, and fails for one that is not
// declared.
func (s ServiceState) MarshalText() ([]byte, error) {
	if s < ServiceStarting || s > ServiceUnwatched {
		return nil, fmt.Errorf("encode service state: %d is not one of the declared values", uint8(s))
	}
	return []byte(s.String()), nil
}

// UnmarshalText is the inverse of MarshalText. On error s keeps its value.
func (s *ServiceState) UnmarshalText(text []byte) error {
	state, ok := service.ParseState(string(text))
	if !ok {
		return fmt.Errorf("decode service state: %.32q is none of starting, passing, warning, failing, draining, lost and unwatched", text)
	}
	*s = ServiceState(state)
	return nil
}

// Service is what a node tells of its own instance of a service.
type Service struct {
	// Name has 1 to 63 letters, digits, - and _, with a letter or a digit first.
	Name string
	// Addr is where the instance listens; the zero Addr is the member's own.
	Addr netip.Addr
	// Port is where the instance accepts TCP connections; 0: nowhere, as with a
	// cron job.
	Port uint16
	// Weight is its share of the traffic among the instances that serve.
	Weight uint8
	// Tags are at most 32. With all else they must fit into 900 bytes.
	Tags map[string]string
	// State is one of ServiceStarting to ServiceDraining for one's own.
	State ServiceState
	// Since is when State began, by the clock of the instance's node, to the
	// second. PostService takes the zero Time for when it was first told.
	Since time.Time
	// Reason says why, in a few words for people. 120 bytes of it travel.
	Reason string
	// Until is when a drain ends or a beat is due, to the second; zero: never.
	Until time.Time
	// NoneIsNone keeps failing instances off the list even when no other is left.
	NoneIsNone bool
}

// PostService tells all members of this node's own instance of a service. It
// replaces what was told of that name before, and returns at once: others know
// within a second or two. The error says which field is out of its bounds.
// To tell the same again costs nothing.
func (n *Node) PostService(s Service) error {
	if n.servicesEnded.Load() {
		return fmt.Errorf("service %s: %w", s.Name, ErrLeft)
	}
	if s.Since.IsZero() {
		s.Since = n.sinceThen(s.Name, s.State)
	}
	body, err := s.encode()
	if err != nil {
		return err
	}
	return n.Post(slotOf(s.Name), SlotService, body)
}

// EndServices takes all of this node's services off all lists, and waits until the
// members that are up know or ctx ends. It is for a node that is about to leave for
// good: after a mere Leave its services get traffic as long as they accept
// connections, for the node may be back at once. PostService fails from then on.
func (n *Node) EndServices(ctx context.Context) error {
	n.servicesEnded.Store(true)
	any := false
	for _, b := range n.ownServices() {
		if err := n.ClearService(b.Name); err != nil {
			return err
		}
		any = true
	}
	if !any {
		return nil
	}
	_, err := n.AwaitBoard(ctx)
	return err
}

// slotOf is the key of a service's slot.
func slotOf(name string) string { return "service " + name }

// sinceThen returns since when this node tells that state of its instance: now,
// unless it does already.
func (n *Node) sinceThen(name string, state ServiceState) time.Time {
	for _, b := range n.ownServices() {
		if b.Name == name && b.State == service.State(state) {
			return b.Since
		}
	}
	return time.Now()
}

// ownServices are what this node tells of its own.
func (n *Node) ownServices() (own []service.Body) {
	for _, slot := range n.Boards().Of(n.cfg.Name) {
		if slot.Kind != SlotService {
			continue
		}
		if b, err := service.Decode(slot.Body); err == nil {
			own = append(own, b)
		}
	}
	return own
}

// Validate says for which field PostService would refuse the service; nil: for none.
func (s Service) Validate() error {
	_, err := s.encode()
	return err
}

func (s Service) encode() ([]byte, error) {
	return service.Encode(service.Body{
		Name: s.Name, Addr: s.Addr, Port: s.Port, Weight: s.Weight, Tags: s.Tags, State: service.State(s.State),
		Since: s.Since, Reason: s.Reason, Until: s.Until, NoneIsNone: s.NoneIsNone,
	})
}

// ClearService takes this node's instance of a service off all lists. It is no
// error when there is none.
func (n *Node) ClearService(name string) error {
	if err := service.CheckName(name); err != nil {
		return err
	}
	return n.Clear(slotOf(name))
}
