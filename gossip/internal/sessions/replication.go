package sessions

import (
	"slices"
	"time"

	"heartbeat/gossip/internal/sessions/session"
)

const (
	// collect is for how long changes wait for others that go to the same replica.
	collect = 400 * time.Millisecond
	// takenAtOnce confirmations fit into a message.
	takenAtOnce = 3000
)

// replication batches this node's changes for its replicas, and its confirmations for other owners.
type replication struct {
	sender *session.Replicator
	taken  map[string][]session.Taken // by owner, the shards that this node has yet to confirm
	due    time.Time                  // of the next batch; zero if nothing waits

	waits  []*replicaWait
	prompt time.Time // when the changes of waits are sent at the latest; zero if they have been
}

func (r *replication) sendBy(due time.Time) { r.due = sooner(r.due, due) }

// flush returns the batch once it is due. Urgent changes are sent and confirmed at once, because revocations or
// requests wait for them.
func (r *replication) flush(now time.Time, own *session.Table, urgent bool) (out []session.Out) {
	urgent = urgent || (!r.prompt.IsZero() && !now.Before(r.prompt))
	if urgent {
		r.due = now
	} else if own.HasDirty() {
		r.sendBy(now.Add(collect))
	}
	if r.due.IsZero() || now.Before(r.due) {
		return nil
	}
	r.prompt = time.Time{}
	out, r.due = r.sender.Tell(now, own)
	for i := range out {
		if urgent || len(r.waits) > 0 {
			out[i].Letter.Flags |= session.FlagPrompt
		}
		if to := out[i].To; len(r.taken[to]) <= 20 { // a few ride along
			out[i].Letter.Taken = r.taken[to]
			delete(r.taken, to)
		}
	}
	for owner := range r.taken {
		out = r.appendConfirmations(out, owner)
	}
	return out
}

// appendConfirmations tells an owner which of its shards this node has taken.
func (r *replication) appendConfirmations(out []session.Out, owner string) []session.Out {
	for part := range slices.Chunk(r.taken[owner], takenAtOnce) {
		out = append(out, session.Out{To: owner, Letter: session.Letter{Taken: part}})
	}
	delete(r.taken, owner)
	return out
}

// readReplication handles an owner's shards and a replica's confirmations.
func (k *Manager) readReplication(now time.Time, from string, l *session.Letter) {
	if l.Replicates() {
		k.copies.Meet(now, from, l.Run)
		answer := k.copies.Take(from, k.node.Process(from), l)
		k.replication.taken[from] = append(k.replication.taken[from], answer.Taken...)
		k.replication.sendBy(now.Add(collect))
		answer.Taken = nil
		if answer.Differ || len(answer.Behind) > 0 {
			k.send(from, answer)
		}
		if l.Flags&(session.FlagPrompt|session.FlagLeaving) != 0 {
			k.out = k.replication.appendConfirmations(k.out, from)
		}
	}
	if (len(l.Taken)+len(l.Behind) > 0 || l.Differ) && k.replication.sender.Hear(from, l) {
		k.replication.due = now
	}
}
