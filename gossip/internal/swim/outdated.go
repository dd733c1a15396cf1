package swim

// ResumesInDoubt reports whether this node has just resumed from a pause, and no peer has confirmed its member list
// since. It may list hosts that died meanwhile.
func (d *Detector) ResumesInDoubt() bool {
	if d.digests == nil || !d.justResumed() {
		return false
	}
	d.pauses.mu.Lock()
	current := d.pauses.resumed.at.Add(d.cfg.GossipInterval / 2) // earlier acks have waited in the socket
	d.pauses.mu.Unlock()
	return d.digests.Counts().LastAgree.Before(current)
}
