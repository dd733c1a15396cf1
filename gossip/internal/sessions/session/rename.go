package session

import "slices"

// Rename makes a renamed node a replica of its former name, whose sessions are then released like those of any absent
// member. The node cannot simply keep them, because their other replicas would release them all the same.
//
// at is the position of the store's last commit, and whole says whether all of it could be read.
func (p *Replay) Rename(from, to string, at Position, whole bool) {
	if !whole { // its shards may be older than that, and must not replace a replica's
		at = Position{}
	}
	former := newOwner(at.Run)
	for number, shard := range p.own {
		shard.Version = at.Version
		former.pages[number] = shard
	}
	p.own = p.takeCopiesOf(to)
	p.owners[from] = former
}

// takeCopiesOf removes the copies of a name to which this node returns, and returns them without the released sessions.
func (p *Replay) takeCopiesOf(name string) map[int]Copy {
	o, revoked := p.owners[name], p.revoked[name]
	delete(p.owners, name)
	delete(p.revoked, name)
	own := map[int]Copy{}
	if o == nil {
		return own
	}
	released := func(s Session) bool { return revoked != nil && revoked.releases[releaseOf(name, s)] }
	for _, shards := range o.runs {
		for number, shard := range shards {
			shard.Sessions = slices.DeleteFunc(shard.Sessions, released)
			own[number] = both(shard, own[number])
		}
	}
	return own
}
