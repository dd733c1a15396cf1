package sessions

// IDsAfter returns the first IDs of this node's sessions that sort after the given one, in order.
func (k *Manager) IDsAfter(after string, most int) []string {
	// Each call scans the table. Listings queue here, so that a keepalive waits for at most one of them.
	k.listing.Lock()
	defer k.listing.Unlock()
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.own.IDsAfter(after, most)
}
