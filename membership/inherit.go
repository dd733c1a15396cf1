package membership

// Inherited is the result of another node's [Core.Stable]. A node that joins takes it over, or it would take any part
// of the cluster for the majority until Config.StableAfter has passed. Unknown members are ignored.
type Inherited struct{ Stable []uint32 }

func (in Inherited) input(c *Core) {
	stable := make(map[uint32]bool, len(in.Stable))
	for _, hash := range in.Stable {
		stable[hash] = true
	}
	for _, r := range c.table.rows {
		member := r.fact.state.held() || r.fact.state == Failed
		if member && !r.stable && stable[uint32(r.hash)] {
			r.stable = true
			c.touch(r)
		}
	}
}

// Stable returns hashes of the names in the last stable view, or nil while a new node knows of no such view.
func (c *Core) Stable() (hashes []uint32) {
	for _, r := range c.table.rows {
		if r.stable {
			hashes = append(hashes, uint32(r.hash))
		}
	}
	if len(hashes) == 1 && c.now < c.cfg.StableAfter {
		return nil
	}
	return hashes
}
