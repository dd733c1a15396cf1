package gossip

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"time"

	"heartbeat/gossip/internal/invitation"
	"heartbeat/gossip/wire"
)

// Invitation has the Code that admits Uses hosts until it Expires.
type Invitation = invitation.Invitation

// InvitationCode is the secret of an Invitation. Secret returns its text, and ID a name that may be logged.
type InvitationCode = invitation.Code

// InvitationClaim has a newcomer's Node name, and a random Ticket with which it can repeat an interrupted attempt.
type InvitationClaim = invitation.Claim

// InvitationGrant has the Keys and the name of the inviting Cluster.
type InvitationGrant = invitation.Grant

// The errors of RedeemInvitation. Only after ErrIssuerSilent can another attempt succeed.
var (
	ErrInvitationRefused = invitation.ErrRefused
	ErrIssuerSilent      = invitation.ErrNoAnswer
)

// ParseInvitationCode reads a code. Its error does not show the text.
func ParseInvitationCode(text string) (InvitationCode, error) { return invitation.ParseCode(text) }

// Invite lets that many hosts fetch this node's keys and cluster name over its gossip port, for that long or until the
// node is closed. It fails with ErrNoKeyring if the node has no key.
func (n *Node) Invite(uses int, life time.Duration) (Invitation, error) {
	_, servesTLS := n.cfg.Transport.(tlsServer)
	switch {
	case n.cfg.Keyring == nil:
		return Invitation{}, ErrNoKeyring
	case !servesTLS:
		return Invitation{}, errors.New("a node cannot invite if its custom transport has no method SetTLS")
	}
	return n.invitations.Issue(uses, life)
}

// CheckInvitation reports why Invite would refuse these values.
func CheckInvitation(uses int, life time.Duration) error { return invitation.Check(uses, life) }

// DialFunc opens a connection, as net.Dialer.DialContext does.
type DialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// RedeemInvitation offers a code at all addresses, and passes the issuer's grant to save. If save fails, the same claim
// can be repeated while the invitation lasts.
func RedeemInvitation(ctx context.Context, dial DialFunc, addrs []netip.AddrPort, code InvitationCode,
	claim InvitationClaim, save func(InvitationGrant) error,
) error {
	return invitation.Redeem(ctx, dial, addrs, code, claim, save)
}

// tlsServer is a transport that passes on the streams that begin with a TLS handshake, as transport.Transport does.
type tlsServer interface {
	SetTLS(choose func(from netip.Addr) func(net.Conn) error)
}

func (n *Node) newIssuer() *invitation.Issuer {
	return invitation.NewIssuer(func() invitation.Grant {
		return invitation.Grant{Keys: n.cfg.Keyring.ring.Texts(), Cluster: n.cfg.Cluster}
	}, n.cfg.Logger.With().Str("part", "audit").Logger())
}

func (n *Node) serveInvitations() {
	server, ok := n.cfg.Transport.(tlsServer)
	if !ok || n.cfg.Keyring == nil {
		return
	}
	server.SetTLS(func(from netip.Addr) func(net.Conn) error {
		if !n.invitations.Open() || !n.detector.Allowed(from) {
			return nil
		}
		return n.invitations.Serve
	})
}

// KeyAnswer is how a node responds to a cluster name and a keyring.
type KeyAnswer int

// The answers.
const (
	KeyUnanswered KeyAnswer = iota
	KeyRejected
	KeyAccepted
)

// TryKey asks the node at addr for its members, without joining it or needing a running node.
func TryKey(ctx context.Context, dial DialFunc, addr netip.AddrPort, cluster string, ring *Keyring) KeyAnswer {
	keys := ring.ring.Active()
	request, err := wire.WrapStream([]byte(wire.AskForMembers), cluster, keys[0])
	conn, dialErr := dial(ctx, "tcp", addr.String())
	if dialErr != nil {
		return KeyUnanswered
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	_, writeErr := conn.Write(request)
	response, readErr := io.ReadAll(io.LimitReader(conn, wire.MaxListing))
	message, encrypted, unwrapErr := wire.UnwrapStream(response, cluster, keys)
	if encrypted && unwrapErr == nil {
		// A refusal under one of our other keys comes from a node that lacks the primary one.
		if _, refusal, _ := wire.ReadListing(message); refusal == "" {
			return KeyAccepted
		}
	}
	if cmp.Or(err, writeErr, readErr) != nil || len(response) == 0 {
		return KeyUnanswered
	}
	return KeyRejected
}
