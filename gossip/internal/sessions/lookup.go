package sessions

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"heartbeat/gossip/internal/sessions/session"
)

// lookups are the calls of Find that wait for a response, by the number of their request.
type lookups map[uint64]*lookup

type lookup struct {
	waiting []string            // the replicas that have not responded
	result  chan *session.Found // has room for one; nil means that no replica has a copy
}

const findTimeout = time.Second

// Find asks a session's replicas for its owner. It returns false if none has a copy, or names it within a second.
func (k *Manager) Find(ctx context.Context, id string) (session.Found, bool) {
	k.mu.Lock()
	k.updateView()
	if found := k.find(id); found != nil {
		k.mu.Unlock()
		return *found, true
	}
	replicas := k.view.placement.Of(session.PageOf(id), k.self)
	if len(replicas) == 0 {
		k.mu.Unlock()
		return session.Found{}, false
	}
	number, call := rand.Uint64()|1, &lookup{slices.Clone(replicas), make(chan *session.Found, 1)}
	k.lookups[number] = call
	for _, name := range replicas {
		k.send(name, session.Letter{Find: number, ID: id})
	}
	k.mu.Unlock()
	k.worker.WakeUp()
	defer func() {
		k.mu.Lock()
		delete(k.lookups, number)
		k.mu.Unlock()
	}()
	timer := time.NewTimer(findTimeout)
	defer timer.Stop()
	select {
	case found := <-call.result:
		if found != nil {
			return *found, true
		}
	case <-timer.C:
	case <-ctx.Done():
	}
	return session.Found{}, false
}

// find returns who has a session by what this node knows.
func (k *Manager) find(id string) *session.Found {
	if own, open := k.own.Get(id); open {
		return &session.Found{Owner: k.self, Session: own.Session}
	}
	return k.copies.Find(id)
}

// readLookup handles a request, which has an ID, or a response.
func (k *Manager) readLookup(from string, l *session.Letter) {
	switch call := k.lookups[l.Find]; {
	case l.Find == 0:
	case l.ID != "":
		k.send(from, session.Letter{Find: l.Find, Found: k.find(l.ID)})
	case call != nil:
		call.waiting = slices.DeleteFunc(call.waiting, func(name string) bool { return name == from })
		if l.Found != nil || len(call.waiting) == 0 {
			delete(k.lookups, l.Find)
			call.result <- l.Found
		}
	}
}
