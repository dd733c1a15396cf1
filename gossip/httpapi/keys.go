package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/rotation"
)

func (s *Server) keysAPI() capability {
	return capability{
		feature: FeatureKeys,
		routes: []route{
			get[ClusterKeys]("/v1/keys/cluster", accessRead, s.getClusterKeys),
			post[RotateRequest, Rotation]("/v1/keys/rotate", accessAdmin, s.postRotate),
			post[InviteRequest, Invitation]("/v1/invitations", accessAdmin, s.postInvitation),
			post[RedeemRequest, RedeemAnswer]("/v1/invitations/redeem", accessAdmin, s.postRedeem),
		},
		metrics: []*prometheus.Desc{descKeys},
		collect: func(m *scrape) {
			var keys []gossip.KeyInfo
			if ring := s.cfg.Node.Keyring(); ring != nil {
				keys = ring.List()
			}
			m.gauge(descKeys, float64(len(keys)))
		},
	}
}

var descKeys = describe("encryption_keys", "Installed gossip keys: 0 without encryption, more than 1 during a rotation.")

// ClusterKeys is the response to GET /v1/keys/cluster.
type ClusterKeys struct {
	Members []MemberKeys `json:"members"`
}

// MemberKeys are the key IDs of one member, the primary first.
type MemberKeys struct {
	Name    string   `json:"name"`
	Keys    []string `json:"keys"`
	Problem string   `json:"problem,omitempty"`
}

// RotateRequest is the body of POST /v1/keys/rotate.
type RotateRequest struct {
	// Force does not wait for members that have failed or left.
	Force bool `json:"force,omitempty"`
}

// Rotation describes a finished key rotation.
type Rotation struct {
	ID      string   `json:"id"`
	Resumed bool     `json:"resumed"`
	Retired []string `json:"retired"`
	Members int      `json:"members"`
	// NeedKeyring are the members that a forced rotation skipped. They need an invitation or the keyring to rejoin.
	NeedKeyring []string `json:"need_keyring"`
}

func (s *Server) rotation(w http.ResponseWriter) (*rotation.Manager, error) {
	manager, err := componentOf[*rotation.Manager](s, FeatureKeys)
	switch {
	case err != nil:
		return nil, err
	case s.cfg.Node.Keyring() == nil:
		return nil, gossip.ErrNoKeyring
	}
	return manager, TakeTime(w)
}

func (s *Server) getClusterKeys(w http.ResponseWriter, r *http.Request) error {
	manager, err := s.rotation(w)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), maxSlowRequest)
	defer cancel()
	members, err := manager.List(ctx)
	if err != nil {
		return err
	}
	var out ClusterKeys
	for _, m := range members {
		out.Members = append(out.Members, MemberKeys{Name: m.Name, Keys: append([]string{}, m.Keys...), Problem: m.Problem})
	}
	WriteJSON(w, out)
	return nil
}

func (s *Server) postRotate(w http.ResponseWriter, r *http.Request) error {
	var req RotateRequest
	if err := readOptionalBody(r, &req); err != nil {
		return err
	}
	manager, err := s.rotation(w)
	if err != nil {
		return err
	}
	// A node that is still joining would rotate alone, and could then never join.
	if ready, reason := s.ready(true); !ready {
		return newProblem(http.StatusServiceUnavailable, ProblemUnavailable, "this node is not ready: "+reason,
			"run the rotation on another node, or wait until this one has joined")
	}
	ctx, cancel := context.WithTimeout(r.Context(), maxSlowRequest)
	defer cancel()
	defer context.AfterFunc(s.stopping, cancel)()
	result, err := manager.Rotate(ctx, req.Force)
	auditSubject(w, "key %s, force %v", result.Key, req.Force)
	switch {
	case err != nil && result.Key == "":
		return newProblem(http.StatusConflict, ProblemRotation, "cannot rotate the key: "+err.Error(), "")
	case err != nil:
		return newProblem(http.StatusConflict, ProblemRotation, "the rotation to key "+result.Key+" is not finished: "+err.Error(),
			"run `heartbeat keys rotate` on any node to resume")
	case result.Step != rotation.Done:
		return unfinishedRotation(result)
	}
	WriteJSON(w, Rotation{
		ID: result.Key, Resumed: result.Resumed, Members: result.Members,
		Retired: append([]string{}, result.Retired...), NeedKeyring: append([]string{}, result.Skipped...),
	})
	return nil
}

func unfinishedRotation(result rotation.Result) *problem {
	const shown = 10
	var reasons []string
	hint := "run `heartbeat keys rotate` on any node to resume"
	for i, m := range result.Blocked {
		if i < shown {
			reasons = append(reasons, m.Name+": "+m.Problem)
		}
		if m.Seed {
			hint = "every responding member is new, so the rest of the cluster may be out of reach; start or reconnect the " +
				"seeds, then run `heartbeat keys rotate` to resume; remove one that is gone for good from cluster.seeds and " +
				"reload that agent, or skip them with --force, which locks them out until they are invited again"
		} else if m.Down {
			hint = "start the members that are down, then run `heartbeat keys rotate` on any node to resume; " +
				"remove one that is gone for good with `heartbeat force-leave --prune NAME`, or skip them with --force, " +
				"which locks them out until they are invited again"
		}
	}
	if more := len(result.Blocked) - shown; more > 0 {
		reasons = append(reasons, fmt.Sprintf("%d more, which `heartbeat keys list --cluster` shows", more))
	}
	state := map[rotation.Step]string{
		rotation.Install:  "the rotation stopped before activating key %s, because not every member has it",
		rotation.Activate: "the rotation stopped before retiring the old key, because not every member uses key %s",
		rotation.Retire:   "key %s is active, but not every member has removed the old key",
	}[result.Step]
	detail := fmt.Sprintf(state, result.Key) + " (" + strings.Join(reasons, "; ") + ")"
	return newProblem(http.StatusConflict, ProblemRotation, detail, hint)
}

// ClusterKeys asks every member for the IDs of its keys.
func (c *Client) ClusterKeys(ctx context.Context) (*ClusterKeys, error) {
	return fetch[ClusterKeys](ctx, c, max(c.timeout, slowTimeout), http.MethodGet, "/v1/keys/cluster", nil, nil)
}

// RotateKey replaces the gossip key on all members, or resumes an interrupted rotation. If it has to stop, the error
// has the type ProblemRotation and the cluster keeps working.
func (c *Client) RotateKey(ctx context.Context, req RotateRequest) (*Rotation, error) {
	return fetch[Rotation](ctx, c, max(c.timeout, slowTimeout), http.MethodPost, "/v1/keys/rotate", nil, req)
}
