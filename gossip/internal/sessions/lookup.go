package sessions

import (
	"context"
	"math/rand/v2"
	"time"

	"heartbeat/gossip/internal/sessions/session"
)

// lookups are the calls of Find that wait for a response, by the number of their request.
type lookups map[uint64]chan session.Found

const findTimeout = time.Second

// Find asks a session's replicas for its owner. It returns false unless one of them names it within a second.
func (k *Manager) Find(ctx context.Context, id string) (session.Found, bool) {
	k.mu.Lock()
	k.updateView()
	if found := k.find(id); found != nil {
		k.mu.Unlock()
		return *found, true
	}
	number, answer := rand.Uint64()|1, make(chan session.Found, 1)
	k.lookups[number] = answer
	for _, name := range k.view.placement.Of(session.PageOf(id), k.self) {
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
	case found := <-answer:
		return found, true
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

func (k *Manager) readLookup(from string, l *session.Letter) {
	switch wait := k.lookups[l.Find]; {
	case l.Find == 0:
	case wait != nil && l.Found != nil:
		select {
		case wait <- *l.Found:
		default:
		}
	case wait == nil && l.Found == nil && l.ID != "":
		if found := k.find(l.ID); found != nil {
			k.send(from, session.Letter{Find: l.Find, Found: found})
		}
	}
}
