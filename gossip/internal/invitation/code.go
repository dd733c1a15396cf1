// Package invitation gives a cluster's keys to a host that knows a code.
//
// The exchange is TLS 1.3 on the gossip port. Both ends derive two Ed25519 key pairs from the code, one for each role,
// and accept only the other role's public key. The session keys come from the ephemeral key exchange and no session is
// resumed, so a recording stays unreadable when the code becomes known.
//
//	newcomer -> issuer   ClientHello, whose server name is the code's ID; then a Claim
//	issuer -> newcomer   a Grant, which spends one use
//	newcomer -> issuer   a confirmation, once it has saved the Grant
//
// Until that arrives, a Claim with the same ticket gets the Grant again without spending a use. An interrupted
// newcomer can therefore finish, and nobody else can take its place.
package invitation

import (
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base32"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"
)

const (
	// exchangeTime allows three round trips on a slow link, and the newcomer's sync of its disk.
	exchangeTime = 10 * time.Second
	// maxBytes bounds what either end reads. An exchange takes about 3 KiB in each direction.
	maxBytes = 16 << 10
)

// Code is the secret of an invitation.
type Code struct{ secret [16]byte }

var spelling = base32.StdEncoding.WithPadding(base32.NoPadding)

func newCode() (c Code) {
	rand.Read(c.secret[:]) // never fails
	return c
}

// ParseCode reads a code in either letter case. Its error does not show the text.
func ParseCode(text string) (c Code, err error) {
	secret, err := spelling.DecodeString(strings.ToUpper(strings.TrimSpace(text)))
	if err != nil || len(secret) != len(c.secret) {
		return c, fmt.Errorf("an invitation code has %d letters and digits: copy it from the output of `heartbeat invite`",
			spelling.EncodedLen(len(c.secret)))
	}
	return Code{[16]byte(secret)}, nil
}

// Secret returns the text that ParseCode reads.
func (c Code) Secret() string { return spelling.EncodeToString(c.secret[:]) }

// ID names the invitation in logs and in the handshake. It does not reveal the code.
func (c Code) ID() string { return hex.EncodeToString(c.derive("id", 8)) }

func (c Code) derive(purpose string, size int) []byte {
	key, _ := hkdf.Key(sha256.New, c.secret[:], nil, "heartbeat invitation 1 "+purpose, size) // fails only above 8 KiB
	return key
}

type role string

const issuer, newcomer role = "issuer", "newcomer"

func (c Code) keyOf(r role) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(c.derive(string(r), ed25519.SeedSize))
}

var errWrongPeer = errors.New("the peer does not know the invitation's code")

// tlsConfig authenticates the peer by its public key alone, so no clock or name is involved.
func (c Code) tlsConfig(own, peer role) (*tls.Config, error) {
	key, peerKey := c.keyOf(own), c.keyOf(peer).Public().(ed25519.PublicKey)
	template := new(x509.Certificate)
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("cannot create the invitation's certificate: %w", err)
	}
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		SessionTicketsDisabled: true,
		ServerName:             c.ID(),
		Certificates:           []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: key}},
		ClientAuth:             tls.RequireAnyClientCert,
		InsecureSkipVerify:     true, // VerifyConnection takes the place of a chain to a CA
		VerifyConnection: func(state tls.ConnectionState) error {
			if len(state.PeerCertificates) == 0 || !peerKey.Equal(state.PeerCertificates[0].PublicKey) {
				return errWrongPeer
			}
			return nil
		},
	}, nil
}

// Claim is a newcomer's request.
type Claim struct {
	// Node is the newcomer's name, for the audit log.
	Node string `json:"node"`
	// Ticket is a random secret that is the same in all attempts of one newcomer.
	Ticket string `json:"ticket"`
}

// Grant is what a newcomer needs to join.
type Grant struct {
	// Keys are in base64, the primary one first. A refusal has none.
	Keys    []string `json:"keys"`
	Cluster string   `json:"cluster"`
}

// boundedConn ends after maxBytes.
type boundedConn struct {
	net.Conn
	source io.Reader
}

func bounded(conn net.Conn) net.Conn { return boundedConn{conn, io.LimitReader(conn, maxBytes)} }

func (c boundedConn) Read(p []byte) (int, error) { return c.source.Read(p) }
