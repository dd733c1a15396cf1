package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"heartbeat/gossip"
)

// InviteRequest is the body of POST /v1/invitations.
type InviteRequest struct {
	// Uses is how many hosts the invitation admits; 0 means 1.
	Uses int `json:"uses,omitempty"`
	// ForMS is how long it lasts; 0 means DefaultInvitationLife.
	ForMS int64 `json:"for_ms,omitempty"`
}

// DefaultInvitationLife is enough to log in to another host and install the agent.
const DefaultInvitationLife = 15 * time.Minute

// Invitation is an open invitation.
type Invitation struct {
	// ID names it in the audit log.
	ID string `json:"id"`
	// Address is the gossip address of its issuer, which alone redeems it.
	Address string `json:"address"`
	// Code is its secret.
	Code    string    `json:"code"`
	Uses    int       `json:"uses"`
	Expires time.Time `json:"expires"`
}

// RedeemRequest is the body of POST /v1/invitations/redeem.
type RedeemRequest struct {
	// Seeds are as in JoinRequest. One of them must be the invitation's issuer.
	Seeds []string `json:"seeds"`
	Code  string   `json:"code"`
}

// RedeemAnswer says that the agent has the keys of the seeds' cluster. POST /v1/join can follow.
type RedeemAnswer struct {
	// Restarts means that the cluster's name is new to the agent, which can join once Info.Epoch is no longer Epoch.
	Restarts bool   `json:"restarts"`
	Epoch    string `json:"epoch"`
}

func (s *Server) postInvitation(w http.ResponseWriter, r *http.Request) error {
	var req InviteRequest
	if err := readOptionalBody(r, &req); err != nil {
		return err
	}
	const noOverflow = 1 << 40
	uses := cmp.Or(req.Uses, 1)
	life := cmp.Or(time.Duration(max(-noOverflow, min(req.ForMS, noOverflow)))*time.Millisecond, DefaultInvitationLife)
	if err := gossip.CheckInvitation(uses, life); err != nil {
		return badRequest(err.Error(), "")
	}
	if host, _, err := net.SplitHostPort(r.RemoteAddr); err == nil && r.TLS == nil && !staysOnHost(host) {
		return newProblem(http.StatusForbidden, ProblemForbidden, plainHTTP("an invitation's code").Error(), "")
	}
	if s.cfg.Invite == nil {
		return newProblem(http.StatusServiceUnavailable, ProblemUnavailable, "this node issues no invitations",
			"ask a heartbeat agent")
	}
	// A node that has met none of its seeds may have the wrong key itself.
	if ready, reason := s.ready(true); !ready && (s.cfg.Node.View().Len() == 1 || s.cfg.Node.Info().Left) {
		return newProblem(http.StatusServiceUnavailable, ProblemUnavailable, "this node is not ready: "+reason,
			"invite on another member, or wait until this one has joined")
	}
	inv, err := s.cfg.Invite(uses, life)
	if errors.Is(err, gossip.ErrNoKeyring) {
		return newProblem(http.StatusConflict, ProblemNoKeyring, "this cluster has no key, so a host needs no invitation",
			"start the other agent with --join and --keyring none")
	}
	if err != nil {
		return newProblem(http.StatusServiceUnavailable, ProblemUnavailable, err.Error(), "invite on another member")
	}
	auditSubject(w, "invitation %s, uses %d, for %v", inv.Code.ID(), uses, life)
	WriteJSON(w, Invitation{
		ID: inv.Code.ID(), Address: s.cfg.Node.Info().Advertise, Code: inv.Code.Secret(),
		Uses: inv.Uses, Expires: inv.Expires.UTC().Truncate(time.Second),
	})
	return nil
}

func (s *Server) postRedeem(w http.ResponseWriter, r *http.Request) error {
	var req RedeemRequest
	if err := readBody(r, &req); err != nil {
		return err
	}
	if err := checkSeeds(req.Seeds); err != nil {
		return err
	}
	code, err := gossip.ParseInvitationCode(req.Code)
	if err != nil {
		return badRequest(err.Error(), "")
	}
	auditSubject(w, "invitation %s at %s", code.ID(), strings.Join(req.Seeds, " "))
	if s.cfg.Redeem == nil {
		return newProblem(http.StatusServiceUnavailable, ProblemUnavailable, "this node cannot redeem an invitation",
			"give it a copy of the keyring")
	}
	if err := TakeTime(w); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), maxSlowRequest)
	defer cancel()
	defer context.AfterFunc(s.stopping, cancel)()
	restarts, err := s.cfg.Redeem(ctx, req.Seeds, code)
	if err != nil {
		return newProblem(http.StatusConflict, ProblemInvitation, err.Error(), "")
	}
	WriteJSON(w, RedeemAnswer{Restarts: restarts, Epoch: s.cfg.Node.Info().Epoch})
	return nil
}

// Invite opens an invitation. It fails with ErrPlainHTTP unless the response would be confidential.
func (c *Client) Invite(ctx context.Context, req InviteRequest) (*Invitation, error) {
	if err := c.checkConfidential("an invitation's code"); err != nil {
		return nil, err
	}
	return fetch[Invitation](ctx, c, c.timeout, http.MethodPost, "/v1/invitations", nil, req)
}

// Redeem has the agent fetch the keys of the seeds' cluster. It fails with ErrPlainHTTP like Invite.
func (c *Client) Redeem(ctx context.Context, req RedeemRequest) (*RedeemAnswer, error) {
	if err := c.checkConfidential("an invitation's code"); err != nil {
		return nil, err
	}
	return fetch[RedeemAnswer](ctx, c, max(c.timeout, slowTimeout), http.MethodPost, "/v1/invitations/redeem", nil, req)
}

// ErrPlainHTTP means that a call was not made, because it would have carried a secret over the network unencrypted.
var ErrPlainHTTP = errors.New("plain HTTP beyond loopback")

func plainHTTP(secret string) error {
	return fmt.Errorf("%s is not sent in %w: run the command on the agent's host, or give its API a certificate (api.tls.cert)",
		secret, ErrPlainHTTP)
}

func (c *Client) checkConfidential(secret string) error {
	if u, err := url.Parse(c.base); err != nil || (u.Scheme != "https" && !staysOnHost(u.Hostname())) {
		return plainHTTP(secret)
	}
	return nil
}

// staysOnHost reports whether a connection to or from that host uses loopback. A Unix socket's host is localhost.
func staysOnHost(host string) bool {
	ip, _ := netip.ParseAddr(host)
	return ip.IsLoopback() || ip.IsUnspecified() || strings.EqualFold(host, "localhost")
}
