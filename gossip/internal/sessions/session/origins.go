package session

import "slices"

// Origins records, by shard, the copies from which a restarted node has restored sessions. The store and the replicas
// deliver theirs in any order, and a replica behind a cut link can be arbitrarily late. No copy may revive a session
// that has ended since it was made.
type Origins map[int][]origin

type origin struct {
	Position          // with a zero field if unknown
	sessions []uint64 // by originKey
	stored   bool     // it is the store's
}

// maxOrigins bounds the copies remembered for a shard. There are normally three at most.
const maxOrigins = 8

func originKey(s Session) uint64 { return releaseOf("", s) }

// ordered reports whether the versions of two positions can be compared.
func (p Position) ordered(other Position) bool {
	return p.Run != 0 && p.Run == other.Run && min(p.Version, other.Version) > 0
}

func (o origin) has(s Session) bool { return slices.Contains(o.sessions, originKey(s)) }

// AddStore records the content of a store whose last commit was at that position.
func (o Origins) AddStore(replay *Replay, at Position) {
	for shard, stored := range replay.own {
		o.add(shard, stored.Sessions, at)
		o[shard][len(o[shard])-1].stored = true
	}
}

func (o Origins) add(shard int, sessions []Session, at Position) {
	keys := make([]uint64, len(sessions))
	for i, s := range sessions {
		keys[i] = originKey(s)
	}
	if len(o[shard]) == maxOrigins {
		o[shard] = slices.Delete(o[shard], 0, 1)
	}
	o[shard] = append(o[shard], origin{Position: at, sessions: keys})
}

// Reconcile takes a replica's copy from some run, and returns the sessions to restore: each at most once, and none from
// an outdated copy. It removes from the table the restored sessions that this copy shows to have ended. The copy is
// newer than what the store has of its run, and that run had all stored sessions with an epoch below saved.
func (o Origins) Reconcile(table *Table, run, saved uint64, replica Copy) []Session {
	at, missing := Position{Run: run, Version: replica.Version}, slices.Clone(replica.Sessions)
	for _, earlier := range o[replica.Page] {
		if at.ordered(earlier.Position) {
			if at.Version <= earlier.Version {
				return nil
			}
			table.dropEnded(earlier, replica, maxEpoch+1)
		} else if earlier.stored && at.Version > 0 {
			table.dropEnded(earlier, replica, saved)
		}
		missing = slices.DeleteFunc(missing, earlier.has)
	}
	o.add(replica.Page, replica.Sessions, at)
	return missing
}

// dropEnded removes the sessions of the older copy that the newer one lacks, if their epoch is below the limit. A
// reopened session has a new epoch, and stays.
func (t *Table) dropEnded(older origin, newer Copy, limit uint64) {
	sh := t.shards[newer.Page]
	if sh == nil {
		return
	}
	for _, e := range slices.Clone(sh.open) {
		restored := e.unsure && e.Epoch < limit && older.has(e.Session)
		if restored && indexOf(newer.Sessions, e.ID, e.tag) < 0 {
			t.remove(e)
		}
	}
}
