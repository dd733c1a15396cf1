package gossip

import (
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/internal/base/budget"
	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/swim/peers"
	"heartbeat/gossip/transport"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// ownAddress is where the others reach this node. The engine learns it while it is made, and has no way to be told another; but a machine may get its
// address late, or a new one while the node runs. Two things make that possible all the same:
//
//   - The engine's pings name no port to answer at (tap.Config.HidePort), and who gets such a ping answers where it came from.
//   - What the engine tells of this node stands in one entry of its table, which it shows to its delegates, under its lock. It asks them to leave
//     entries as they are. This one we change: the engine finds entries by name, and nobody else changes this one's address.
//
// So it goes only with sockets of our own; a given transport says once what its address is.
type ownAddress struct {
	told    atomic.Pointer[netip.AddrPort] // as the others were told
	next    atomic.Pointer[netip.AddrPort] // what entry is to be changed to; nil: nothing
	entry   *memberlist.Node               // set while the engine is made; its content is guarded by the engine's lock
	problem atomic.Pointer[string]         // for people; nil: none
	look    sync.Mutex                     // held while the machine's addresses are looked at

	bind          string      // where the sockets listen, with port
	fixedPort     bool        // the port was chosen by the operator
	atDefaultPort atomic.Bool // a seed without a port has answered at DefaultPort, and not at this node's own
}

// address is where the others reach this node, as far as it knows.
func (n *Node) address() netip.AddrPort {
	if told := n.own.told.Load(); told != nil {
		return *told
	}
	return netip.AddrPort{}
}

// checkOwnAddress refuses a node whose own address is outside of the allowed
// networks: the engine would not list it and then panic when it leaves.
func (n *Node) checkOwnAddress(tr memberlist.Transport) error {
	ip, port, err := tr.FinalAdvertiseAddr(n.cfg.Advertise, n.cfg.AdvertisePort)
	if err != nil {
		return fmt.Errorf("cannot determine which address to advertise: %w; set network.advertise", err)
	}
	addr, ok := netip.AddrFromSlice(ip)
	if !ok {
		return fmt.Errorf("the address to advertise, %q, is not an IP address", ip)
	}
	own := netip.AddrPortFrom(addr.Unmap(), uint16(port))
	n.own.told.Store(&own)
	if n.sockets != nil {
		n.sockets.SetClassify(n.classify)
	}
	if n.allowed(addr.Unmap()) {
		return nil
	}
	return fmt.Errorf("this node's own address %s is in none of the allowed networks %v: add its network or advertise another address", addr.Unmap(), n.cfg.AllowedNetworks)
}

// adopt takes the entry that the engine has just made, which has no port yet. The engine's lock is held.
func (o *ownAddress) adopt(entry *memberlist.Node) {
	o.entry = entry
	o.write(*o.told.Load())
}

var errMoves = errors.New("this node's address is changing")

// changeEntry changes the engine's entry if that is wanted. The engine's lock is held, and the engine, about to tell the others of this node with what stood in
// the entry before, gives that up for the error.
func (o *ownAddress) changeEntry() error {
	next := o.next.Swap(nil)
	if next == nil {
		return nil
	}
	o.write(*next)
	return errMoves
}

func (o *ownAddress) write(addr netip.AddrPort) {
	o.entry.Addr, o.entry.Port = addr.Addr().AsSlice(), addr.Port()
}

// followMachine moves this node to the address that its machine has now, if that is another one.
func (n *Node) followMachine() error {
	if n.sockets == nil || n.cfg.Advertise != "" || n.left.Load() {
		return nil
	}
	n.own.look.Lock()
	defer n.own.look.Unlock()
	ip, err := n.sockets.Follow()
	if err != nil {
		return fmt.Errorf("%w: give it one, or set network.advertise", err)
	}
	before, now := n.address(), netip.AddrPortFrom(ip, uint16(n.sockets.Port()))
	if now == before {
		return nil
	}
	if !n.allowed(ip) {
		return fmt.Errorf("this host's address is now %v, which is in none of the allowed networks %v: add its network, or set network.advertise", ip, n.cfg.AllowedNetworks)
	}
	if n.move(now) == nil {
		n.log.Info().Stringer("addr", now).Stringer("before", before).Msg("this host's address has changed; advertising the new one")
	}
	return nil
}

const (
	// farewells are how often each member is told that this node leaves its old address: a packet may be lost.
	farewells = 2
	// untold is more than what the engine may have counted this node's incarnation up without having told anybody.
	untold = 10
)

// move makes this node go on at another address. Members that hold it take no other address for it before it is gone, so it leaves the old one first. Who misses
// that holds it failed some seconds later, and takes it back then.
func (n *Node) move(to netip.AddrPort) error {
	n.turn.Lock() // UpdateNode reads the engine's entry without a lock
	defer n.turn.Unlock()
	if err := n.begin(); err != nil {
		return err
	}
	defer n.ops.Done()
	farewell := wire.EncodeDead(n.cfg.Name, n.cfg.Name, n.book.Incarnation(n.cfg.Name)+untold)
	n.own.next.Store(&to)
	_ = n.engine.UpdateNode(time.Nanosecond) // comes as far as changeEntry
	n.own.told.Store(&to)
	n.book.Moved(n.cfg.Name, to)
	n.inbox.Put(membership.Updated{Name: n.cfg.Name, Addr: to, Tags: n.tags.Load().tags, Life: n.life})

	var members []membership.Target
	for _, m := range random.Some(n.heldOthers(), budget.Burst) { // they tell the rest
		members = append(members, membership.Target{Name: m.Name, Addr: m.Addr})
	}
	for range farewells {
		n.outbox.Tell(members, farewell)
		n.tap.TellEngine(farewell) // so that it counts the incarnation up beyond this one
		n.sleep(n.cfg.GossipInterval / farewells)
	}
	_ = n.announce(n.cfg.ProbeTimeout) // should nobody hear it now, the engine says it again when somebody accuses this node
	return nil
}

// addressEvery is how often this node looks whether it is where the others look for it. While their pings prove that, asking the kernel only
// serves to find a better address, for which reachedAddressEvery is enough. So a change is noticed two seconds after the last ping at the latest.
const (
	addressEvery        = time.Second
	reachedAddressEvery = 10 * time.Second
)

// keepAddress follows the machine's address, and finds out whether the others reach this node there.
func (n *Node) keepAddress() {
	unreached, looked := false, time.Time{}
	tick := time.NewTicker(addressEvery) // in step with the gossip of every profile, so that the process wakes once for both
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-n.ctx.Done():
			return
		}
		if n.own.problem.Load() == nil && n.contact.Reached(addressEvery) && time.Since(looked) < reachedAddressEvery {
			continue
		}
		looked = time.Now()
		problem := n.followMachine()
		if problem == nil {
			if unreached = n.contact.Unreached(unreached); unreached {
				problem = n.errUnreached()
			}
		}
		if n.left.Load() {
			return
		}
		n.noteAddressProblem(problem)
	}
}

func (n *Node) errUnreached() error {
	return fmt.Errorf("other members cannot reach this node at %v and will declare it failed: set network.advertise to an address that they can reach, "+
		"or allow UDP and TCP to this one", n.address())
}

// noteAddressProblem keeps what is wrong for those who ask, and tells the log when that changes.
func (n *Node) noteAddressProblem(problem error) {
	var text *string
	if problem != nil {
		s := problem.Error()
		text = &s
	}
	before := n.own.problem.Swap(text)
	switch {
	case text == nil && before != nil:
		n.log.Info().Stringer("addr", n.address()).Msg("this node's address is reachable again")
	case text != nil && (before == nil || *before != *text):
		n.log.Warn().Msg(*text)
	}
}

// addressProblem says what keeps the others from reaching this node; "": nothing that it knows of.
func (n *Node) addressProblem() string {
	if p := n.own.problem.Load(); p != nil {
		return *p
	}
	return ""
}

// classify tells whose an address is. A stream from this node's own host is a member's if another member lives there.
func (n *Node) classify(addr netip.AddrPort) transport.Peer {
	own := peers.PlainAddr(n.address())
	addr = netip.AddrPortFrom(addr.Addr().WithZone(""), addr.Port())
	switch {
	case addr == own:
		return transport.PeerSelf
	case n.book.Has(addr):
		return transport.PeerMember
	case addr.Port() == 0 && addr.Addr() == own.Addr():
		return transport.PeerSelf
	}
	return transport.PeerUnknown
}
