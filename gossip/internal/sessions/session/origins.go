package session

import "slices"

// Origins records, by shard, the copies from which a restarted node has restored sessions. The store and the replicas
// deliver theirs in any order, and a replica behind a cut link can be arbitrarily late. No copy may revive a session
// that has ended since it was made.
type Origins map[int][]origin

type origin struct {
	Position          // with a zero field if unknown
	sessions []uint64 // by originKey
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
	o[shard] = append(o[shard], origin{at, keys})
}

// Reconcile takes a replica's copy from some run, and returns the sessions to restore: each at most once, and none from
// an outdated copy. It removes from the table the restored sessions that this copy shows to have ended.
func (o Origins) Reconcile(table *Table, run uint64, replica Copy) []Session {
	at, missing := Position{Run: run, Version: replica.Version}, slices.Clone(replica.Sessions)
	for _, earlier := range o[replica.Page] {
		if at.ordered(earlier.Position) {
			if at.Version <= earlier.Version {
				return nil
			}
			table.dropEnded(earlier, replica)
		}
		missing = slices.DeleteFunc(missing, earlier.has)
	}
	o.add(replica.Page, replica.Sessions, at)
	return missing
}

// dropEnded removes the sessions of the older copy that the newer one lacks. A reopened session has a new epoch, and
// stays.
func (t *Table) dropEnded(older origin, newer Copy) {
	sh := t.shards[newer.Page]
	if sh == nil {
		return
	}
	for _, e := range slices.Clone(sh.open) {
		if e.unsure && older.has(e.Session) && indexOf(newer.Sessions, e.ID, e.tag) < 0 {
			t.remove(e)
		}
	}
}
