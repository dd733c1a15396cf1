package sessions

import (
	"fmt"
	"time"

	"heartbeat/gossip/internal/base/pack"
	"heartbeat/gossip/internal/sessions/session"
)

// A restarted node gets its state back from its store, from a document that Save wrote, and from its replicas.

const (
	// cleanRestart is for how long a clean stop outweighs replicas that cannot say which run their copies are from.
	cleanRestart = 30 * time.Second
	// quorumTime is how long a node that is in no minority waits for a majority: of its old cluster after a restart, or
	// of the current one after losing a tie. The cluster may have shrunk for good.
	quorumTime = 10 * time.Minute
)

// Save returns the sessions of this node for Restore after an orderly restart; nil when there have never been any. That
// all have ended is worth saving: others may still have copies.
func (k *Manager) Save() []byte {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.had {
		return nil
	}
	all := []session.Session{}
	for _, own := range k.own.All() {
		all = append(all, own.Session)
	}
	return pack.Encode(all)
}

// Restore takes what Save has returned in an earlier process. Each session has its whole ttl from now on, since its
// client could not beat.
func (k *Manager) Restore(saved []byte) error { return k.Migrate(saved, time.Now()) }

// Migrate is Restore for a document that was saved at a known time. If the store is older, the document replaces its
// sessions, because an earlier release has run in between. If the store is newer, it has the document already.
func (k *Manager) Migrate(saved []byte, at time.Time) error {
	var all []session.Session
	if err := pack.Decode(saved, &all); err != nil {
		return fmt.Errorf("the saved sessions cannot be read: %w", err)
	}
	k.mu.Lock()
	defer k.unlock()
	if !k.storedAt.IsZero() {
		if k.storedAt.After(at) {
			return nil
		}
		for _, own := range k.own.All() {
			if own.Opened().Before(k.storedAt) {
				k.own.Close(own.ID, session.Closed)
			}
		}
	}
	k.had, k.restored = true, true
	now := time.Now()
	for _, s := range all {
		if s.Check() == nil {
			k.own.TakeBack(now, s)
		}
	}
	return nil
}

// restoreStore takes the content of a store. Only a whole one can vouch for what replicas need not return.
func (k *Manager) restoreStore(replay *session.Replay, h header, whole bool) {
	if !whole {
		h.Table = session.Position{}
		replay.Incomplete()
	}
	k.origins.AddStore(replay, h.Table)
	if k.copies.Restore(time.Now(), replay) {
		// Until it has rejoined, the node would take every owner for failed.
		k.quorum = max(h.Members/2+1, 2)
	}
	k.had, k.members = k.had || k.own.Len() > 0, max(k.members, h.Members)
	if h.ReleaserSeen > 0 {
		k.releaserSeen = time.UnixMilli(h.ReleaserSeen)
	}
	if whole {
		k.stored, k.storedAt = h, time.UnixMilli(h.At)
		k.stoppedCleanly = h.Clean && time.Since(k.storedAt) < cleanRestart
	}
}

// rejoining reports whether a node with restored copies still sees too few members to judge their owners.
func (k *Manager) rejoining(up int) bool {
	if up >= k.quorum || up > 1 && time.Since(time.UnixMilli(int64(k.run))) > quorumTime {
		k.quorum = 0
	}
	if k.quorum > 0 && k.missesNobody != nil && k.missesNobody() { // the cluster has shrunk, perhaps to this node
		k.quorum = 0
	}
	return k.quorum > 0
}

// recall reads what a keeper has of an earlier process of this node. What the store knew better is ignored, or sessions
// that were closed and releases that were acknowledged would come back.
func (k *Manager) recall(from string, l *session.Letter) {
	if l.Run != 0 && l.Run != k.run {
		return // abridged for an earlier process
	}
	var back []session.Taken
	now, run := time.Now(), l.RecallRun
	covered := k.stored.includes(run)
	for _, page := range l.Recall {
		known := run == k.run || run == 0 && k.stoppedCleanly || covered.Covers(run, page.Version)
		if !known && !k.copies.Merged(run, page) {
			k.merge(now, run, page)
			k.copies.NoteMerged(run, page)
		}
		k.own.Again(page.Page) // the keeper may have forgotten what this process has told of it
		back = append(back, session.Taken{Page: page.Page, Version: page.Version})
	}
	k.out = append(k.out, session.Out{To: from, Letter: session.Letter{Run: k.run, Back: back, RecallRun: run, Covered: &covered}})
}

func (k *Manager) merge(now time.Time, run uint64, page session.Copy) {
	k.had = true
	for _, r := range page.Ended {
		k.copies.Requeue(now, r)
	}
	if k.restored {
		return
	}
	for _, s := range k.origins.Reconcile(k.own, run, k.stored.savedBy(run), page) {
		if k.stored.recorded(s, run) || k.copies.MergedSession(s) {
			continue // the table has had it, so it is open or has ended
		}
		if k.own.Room([]session.Session{s}) == nil {
			k.own.TakeBack(now, s)
			continue
		}
		// sessions.max was lowered, or new sessions have taken the room.
		k.own.Enqueue(now, session.Release{Session: s, Owner: k.self, At: uint64(now.UnixMilli()), Lost: true})
		k.happened([]session.Change{{Kind: session.Lost, Owner: k.self, Session: s, Yours: true}})
	}
}
