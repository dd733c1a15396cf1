// Package clients simulates the clients that hold sessions on nodes, for all engines.
package clients

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/scenario"
)

// API is what a server with clients uses of the node beside it. An httpapi.Client has it.
type API interface {
	OpenSession(ctx context.Context, s httpapi.SessionRequest) (*httpapi.Session, error)
	BeatSessions(ctx context.Context, beats httpapi.SessionBeats) (unknown []string, err error)
}

const (
	// sessionID has the number of the node, from 1 on as in its name, and that of the client, from 0 on.
	sessionID = "n%d-%d"
	// beatsAtOnce fit into one request.
	beatsAtOnce = 3000
	// opensAtOnce share their wait for a replica.
	opensAtOnce = 32
)

// server is a program beside a node that has clients.
type server struct {
	sessions []string
	ttl      time.Duration
}

// Open has a server beside a node of the plan open its clients' sessions, and keep them until gone is called or ctx ends, in a goroutine of running.
func Open(ctx context.Context, plan *scenario.Plan, node int, api API, running *sync.WaitGroup) (gone context.CancelFunc, err error) {
	s := &server{ttl: plan.Sessions.TTL}
	for client := range plan.Sessions.Each {
		s.sessions = append(s.sessions, Session(node, client))
	}
	if err := s.beat(ctx, api); err != nil {
		return nil, fmt.Errorf("%s: %w", plan.Nodes[node], err)
	}
	ctx, gone = context.WithCancel(ctx)
	running.Go(func() {
		tick := time.NewTicker(plan.Sessions.Beat)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				_ = s.beat(ctx, api) // the node may be stopped: then the next one gets through
			case <-ctx.Done():
				return
			}
		}
	})
	return gone, nil
}

// beat gives the node a sign of life of all clients, and opens the sessions that it does not know.
func (s *server) beat(ctx context.Context, api API) error {
	for ids := range slices.Chunk(s.sessions, beatsAtOnce) {
		unknown, err := api.BeatSessions(ctx, httpapi.SessionBeats{IDs: ids})
		if err != nil && !errors.Is(err, httpapi.ErrUnconfirmed) { // the other batches must be renewed too
			return fmt.Errorf("keep %d sessions: %w", len(ids), err)
		}
		for part := range slices.Chunk(unknown, opensAtOnce) {
			if err := s.open(ctx, api, part); err != nil {
				return err
			}
		}
	}
	return nil
}

// open opens sessions concurrently, and returns the first error.
func (s *server) open(ctx context.Context, api API, ids []string) error {
	var opens sync.WaitGroup
	errs := make([]error, len(ids))
	for i, id := range ids {
		opens.Go(func() {
			if _, err := api.OpenSession(ctx, httpapi.SessionRequest{ID: id, TTLMS: s.ttl.Milliseconds()}); err != nil {
				errs[i] = fmt.Errorf("open the session %s: %w", id, err)
			}
		})
	}
	opens.Wait()
	return cmp.Or(errs...)
}

// Session returns the id of the session of a node's client.
func Session(owner, client int) string { return fmt.Sprintf(sessionID, owner+1, client) }

// Of returns whose session it is: a node, and the number of its client there. ok is false for those of nobody here.
func Of(session string) (owner, client int, ok bool) {
	n, err := fmt.Sscanf(session, sessionID, &owner, &client)
	return owner - 1, client, n == 2 && err == nil
}
