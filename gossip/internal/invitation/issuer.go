package invitation

import (
	"crypto/sha256"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/rs/zerolog"
)

// Limits of an Issuer.
const (
	MaxUses = 10000
	MaxLife = 30 * 24 * time.Hour
	// maxOpen allows a provisioning script one invitation for each host of a large cluster.
	maxOpen = 4096
	// maxExchanges bounds memory and CPU time. A new exchange displaces the oldest, so that stalled connections cannot
	// keep a newcomer out. A displaced newcomer tries again.
	maxExchanges = 32
	// arrivalTime is how long a newcomer that has the keys is expected. After `heartbeat init`, a person starts its
	// agent.
	arrivalTime = 5 * time.Minute
)

// ErrTooMany means that the issuer has its maximum of open invitations.
var ErrTooMany = fmt.Errorf("this node has %d open invitations", maxOpen)

// Invitation admits Uses hosts until it Expires or its issuer stops.
type Invitation struct {
	Code    Code
	Uses    int
	Expires time.Time
}

// offer is an open invitation. Its Uses are those that are left.
type offer struct {
	Invitation
	unconfirmed map[[sha256.Size]byte]bool // the hashes of tickets that have spent a use
}

// ended checks both clocks. The monotonic clock stops during a suspend, and the wall clock can be set back.
func (o *offer) ended(now time.Time) bool {
	expired := !now.Before(o.Expires) || !now.Round(0).Before(o.Expires)
	return expired || (o.Uses == 0 && len(o.unconfirmed) == 0)
}

// Issuer keeps a node's invitations in memory. It is safe for concurrent use.
type Issuer struct {
	grant func() Grant
	audit zerolog.Logger

	mu        sync.Mutex
	offers    map[string]*offer    // by ID
	exchanges []net.Conn           // the oldest first
	expected  map[string]time.Time // when each newcomer got the keys, until it has joined
}

// NewIssuer calls grant at each use, so that a newcomer gets the keys of that moment.
func NewIssuer(grant func() Grant, audit zerolog.Logger) *Issuer {
	return &Issuer{grant: grant, audit: audit, offers: map[string]*offer{}, expected: map[string]time.Time{}}
}

// Check reports why Issue would refuse these values.
func Check(uses int, life time.Duration) error {
	if uses < 1 || uses > MaxUses {
		return fmt.Errorf("an invitation admits 1 to %d hosts, not %d", MaxUses, uses)
	}
	if life < time.Second || life > MaxLife {
		return fmt.Errorf("an invitation lasts 1 s to 30 days, not %v", life)
	}
	return nil
}

// Issue opens an invitation.
func (i *Issuer) Issue(uses int, life time.Duration) (Invitation, error) {
	if err := Check(uses, life); err != nil {
		return Invitation{}, err
	}
	inv := Invitation{Code: newCode(), Uses: uses, Expires: time.Now().Add(life)}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.forgetEnded()
	if len(i.offers) >= maxOpen {
		return Invitation{}, ErrTooMany
	}
	i.offers[inv.Code.ID()] = &offer{inv, map[[sha256.Size]byte]bool{}}
	return inv, nil
}

func (i *Issuer) forgetEnded() {
	now := time.Now()
	maps.DeleteFunc(i.offers, func(_ string, o *offer) bool { return o.ended(now) })
	maps.DeleteFunc(i.expected, func(_ string, since time.Time) bool { return now.Sub(since) > arrivalTime })
}

// Expected returns the newcomers that have just got the keys, and have not joined. A key rotation would cut them off.
func (i *Issuer) Expected() []string {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.forgetEnded()
	return slices.Sorted(maps.Keys(i.expected))
}

// Arrived takes the name of a member.
func (i *Issuer) Arrived(name string) {
	i.mu.Lock()
	defer i.mu.Unlock()
	delete(i.expected, name)
}

// Open reports whether any invitation can still be redeemed.
func (i *Issuer) Open() bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.forgetEnded()
	return len(i.offers) > 0
}

var errUnknown = errors.New("no such invitation is open")

// Serve runs one exchange. The caller closes conn.
func (i *Issuer) Serve(conn net.Conn) error {
	conn = bounded(conn)
	defer i.enter(conn)()
	if err := conn.SetDeadline(time.Now().Add(exchangeTime)); err != nil {
		return err
	}
	var o *offer
	secure := tls.Server(conn, &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		i.mu.Lock()
		o = i.offers[hello.ServerName]
		i.mu.Unlock()
		if o == nil {
			return nil, errUnknown
		}
		return o.Code.tlsConfig(issuer, newcomer)
	}})
	var claim Claim
	requests := json.NewDecoder(secure)
	if err := requests.Decode(&claim); err != nil {
		return err
	}
	ticket, name := sha256.Sum256([]byte(claim.Ticket)), fmt.Sprintf("%.128s", claim.Node)
	left, repeated, ok := i.spend(o, ticket, name)
	if !ok {
		return errors.Join(errUnknown, json.NewEncoder(secure).Encode(Grant{}))
	}
	i.audit.Info().Str("invitation", o.Code.ID()).Str("newcomer", name).
		Stringer("from", conn.RemoteAddr()).Int("uses_left", left).Bool("repeated", repeated).Msg("an invitation was used")
	if err := json.NewEncoder(secure).Encode(i.grant()); err != nil {
		return err
	}
	if err := requests.Decode(new(confirmation)); err != nil {
		return err
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	delete(o.unconfirmed, ticket)
	return nil
}

// confirmation says that the newcomer has saved the Grant.
type confirmation struct{}

func (i *Issuer) spend(o *offer, ticket [sha256.Size]byte, name string) (left int, repeated, ok bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	repeated = o.unconfirmed[ticket]
	if o.ended(time.Now()) || (o.Uses == 0 && !repeated) {
		return 0, false, false
	}
	if !repeated {
		o.Uses--
		o.unconfirmed[ticket] = true
		i.expected[name] = time.Now()
	}
	return o.Uses, repeated, true
}

// enter gives an exchange one of the places.
func (i *Issuer) enter(conn net.Conn) (leave func()) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if len(i.exchanges) == maxExchanges {
		_ = i.exchanges[0].Close()
		i.exchanges = slices.Delete(i.exchanges, 0, 1)
	}
	i.exchanges = append(i.exchanges, conn)
	return func() {
		i.mu.Lock()
		defer i.mu.Unlock()
		i.exchanges = slices.DeleteFunc(i.exchanges, func(other net.Conn) bool { return other == conn })
	}
}
