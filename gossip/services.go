package gossip

import (
	"iter"
	"maps"
	"slices"
	"time"

	"heartbeat/gossip/internal/services"
	"heartbeat/gossip/internal/services/service"
)

// Instance is one instance of a service, as the asked node sees it.
type Instance struct {
	// Service is what the instance's node tells, with ID and, unless it has a Host, Addr filled in. State, Since
	// and Reason are as the asked node sees them.
	Service
	// Node is the member on which it runs.
	Node string
	// Serving says whether it is to get traffic.
	Serving bool
	// FailOpen: it serves only because no instance of the service is well.
	FailOpen bool
}

// ServicesBeyond is the name under which the changes of all services are counted that are beyond the first 200.
const ServicesBeyond = services.Beyond

// Services are the instances of all services as one node saw them at one
// moment. They never change, and are safe to keep and to share.
type Services struct{ seen *services.Seen }

// Changes returns how many events the node had told when the list was made, as
// View.Changes does: who watches from the next one on misses no change of it,
// and hears none twice.
func (s *Services) Changes() uint64 { return s.seen.Changes }

// Names yields the names of the services in sort order.
func (s *Services) Names() iter.Seq[string] { return slices.Values(s.seen.Names) }

// All yields the services by name, each with its instances by node. The slices
// are the caller's.
func (s *Services) All() iter.Seq2[string, []Instance] {
	return func(yield func(string, []Instance) bool) {
		for _, name := range s.seen.Names {
			if !yield(name, s.Of(name)) {
				return
			}
		}
	}
}

// Of returns the instances of one service, sorted by node and ID; nil when there is
// no such service. The slice is the caller's.
func (s *Services) Of(name string) []Instance { return toInstances(s.seen.Of(name)) }

// For returns what Of does, in the order in which they are to be taken for a
// key: equal keys get the same first instance at every node, each instance is
// first for as many keys as its weight says, and when one goes only its own
// keys move. Those that serve come before the others.
func (s *Services) For(name, key string) []Instance {
	instances := slices.Clone(s.seen.Of(name))
	service.Order(instances, key)
	return toInstances(instances)
}

// FrozenSince is when the node lost sight of most members, so that it asks the
// instances itself instead of believing that they are gone; zero: it has not.
func (s *Services) FrozenSince() time.Time { return s.seen.Frozen }

// Incomplete says that the node had joined others just then, and may not have had all that they tell: who passes the list on to a balancer waits for the next one, which
// takes a second or less after a restart, and five where nobody tells of services.
func (s *Services) Incomplete() bool { return s.seen.Incomplete }

// Services returns a snapshot of all services as this node sees them. Calls normally return the same pointer until a
// service or the View changes, and never after that, so the pointer can be the key of a cache.
func (n *Node) Services() *Services {
	seen, last := n.services().Now(), n.lastServices.Load()
	if last == nil || last.seen != seen {
		last = &Services{seen}
		n.lastServices.Store(last)
	}
	return last
}

func (n *Node) services() *services.Catalog { return n.Component(services.Name).(*services.Catalog) }

func toInstances(found []service.Instance) []Instance {
	if found == nil {
		return nil
	}
	instances := make([]Instance, len(found))
	for i := range found {
		instances[i] = toInstance(&found[i])
	}
	return instances
}

func toInstance(i *service.Instance) Instance {
	out := Instance{
		Service: Service{
			Name: i.Name, Addr: i.Address(), Port: i.Port, Weight: i.Weight, Tags: maps.Clone(i.Tags), State: ServiceState(i.State),
			Since: i.Since(), Reason: i.Reason(), Until: i.Until, NoneIsNone: i.NoneIsNone,
			ID: i.Key(), Host: i.Host, ZeroWeight: i.ZeroWeight,
		},
		Node: i.Member.Name, Serving: i.Serving, FailOpen: i.FailOpen,
	}
	if i.UDP {
		out.Protocol = "udp"
	}
	if !i.ZeroWeight {
		out.Weight = max(i.Weight, 1)
	}
	return out
}

// logService writes to the log when an instance gets traffic, or gets none any more.
func (n *Node) logService(c ServiceChange) {
	i, serving := c.Instance, c.Instance.Serving && !c.Gone
	ev := n.cfg.Logger.Debug()
	if serving != c.Served {
		ev = n.cfg.Logger.Info()
	}
	if i.ID != i.Name {
		ev = ev.Str("id", i.ID)
	}
	if i.FailOpen {
		ev = ev.Bool("fail_open", true)
	}
	ev.Str("event", "service").Str("service", i.Name).Str("member", i.Node).Stringer("state", i.State).Bool("serving", serving).Bool("gone", c.Gone).Msg(i.Reason)
}

// tellServices gives the changes a place among those of the members, which View.Changes counts, and returns the number of the last.
func (n *Node) tellServices(changes []service.Change) uint64 {
	told := make([]Event, len(changes))
	for i, c := range changes {
		change := ServiceChange{Gone: c.After == nil}
		if c.Before != nil {
			change.Before, change.Served = ServiceState(c.Before.State), c.Before.Serving
			change.Instance = toInstance(c.Before)
		}
		if c.After != nil {
			change.Instance = toInstance(c.After)
		}
		told[i].Service = &change
	}
	return n.tellWatchers(told...)
}
