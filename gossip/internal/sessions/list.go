package sessions

// IDsAfter returns the first IDs of this node's sessions that sort after the given one, in order.
func (k *Manager) IDsAfter(after string, most int) []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.own.IDsAfter(after, most)
}
