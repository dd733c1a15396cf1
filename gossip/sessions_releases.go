package gossip

import (
	"context"
	"fmt"
	"time"

	"heartbeat/gossip/internal/sessions"
	"heartbeat/gossip/internal/sessions/session"
)

// ErrSessionStoreUnusable means that the file of a session store is damaged, of a later format, or another node's. Move
// it away and open the store again; what could be read has been restored.
var ErrSessionStoreUnusable = sessions.ErrStoreUnusable

// storeCloseTime bounds how long Close waits for the disk.
const storeCloseTime = 15 * time.Second

// OpenSessionStore restores sessions, pending releases and replicas from a file, and commits every change to it until
// Close: opens and closes before they return, and the others within about 200 ms. Call it before Join. The file is
// created with the first change.
func (n *Node) OpenSessionStore(file string) error {
	if err := n.detector.Begin(); err != nil {
		return err
	}
	defer n.detector.End()
	if err := n.sessions().OpenStore(file, n.cfg.Cluster); err != nil {
		return fmt.Errorf("open %s: %w", file, err)
	}
	return nil
}

// SyncSessions returns nil once all earlier changes of sessions and releases are in the store, if there is one.
func (n *Node) SyncSessions(ctx context.Context) error { return n.sessions().Sync(ctx) }

func (n *Node) closeSessionStore() error {
	ctx, cancel := context.WithTimeout(context.Background(), storeCloseTime)
	defer cancel()
	if err := n.sessions().CloseStore(ctx); err != nil {
		return fmt.Errorf("saving sessions: %w", err)
	}
	return nil
}

// SessionRelease is an ended session whose resources this node must release.
type SessionRelease struct {
	Session  Session
	Kind     string    // expired, or lost with its node
	At       time.Time // when it ended
	Attempts int       // claims since this process started, including this one
}

// ClaimReleases waits until releases are due, and reserves up to most of them for the lease. Each one is delivered
// again until FinishRelease reports success, here or on the node that takes over.
func (n *Node) ClaimReleases(ctx context.Context, most int, lease time.Duration) ([]SessionRelease, error) {
	if most < 1 || lease <= 0 {
		return nil, fmt.Errorf("claim releases: the number (%d) and the lease (%v) must be positive", most, lease)
	}
	ctx, end, err := n.detector.During(ctx)
	if err != nil {
		return nil, err
	}
	defer end()
	var claimed []SessionRelease
	for _, p := range n.sessions().Claim(ctx, most, lease) {
		claimed = append(claimed, SessionRelease{toSession(p.Owner, p.Session), string(p.Kind()), p.Ended(), p.Attempts})
	}
	if len(claimed) == 0 {
		return nil, context.Cause(ctx)
	}
	return claimed, nil
}

// FinishRelease acknowledges a release if failure is nil, and otherwise has it retried after a backoff.
func (n *Node) FinishRelease(r SessionRelease, failure error) error {
	if err := n.detector.Begin(); err != nil {
		return err
	}
	defer n.detector.End()
	key := session.Key{ID: r.Session.ID, Epoch: r.Session.Epoch}
	if failure == nil {
		n.sessions().Settle(sessions.Outcome{Done: []session.Key{key}})
	} else {
		n.sessions().Settle(sessions.Outcome{Failed: []sessions.Failure{{Key: key, Error: failure.Error()}}})
	}
	return nil
}
