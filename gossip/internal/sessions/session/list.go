package session

import "slices"

// IDsAfter returns the first IDs that sort after the given one, in order. Its memory depends on most, which must be
// positive, and not on the size of the table.
func (t *Table) IDsAfter(after string, most int) []string {
	ids := make([]string, 0, min(2*most, len(t.byID)))
	bound := "" // once it is set, there are enough IDs up to it
	for id := range t.byID {
		if id <= after || bound != "" && id > bound {
			continue
		}
		if ids = append(ids, id); len(ids) == 2*most {
			slices.Sort(ids)
			ids, bound = ids[:most], ids[most-1]
		}
	}
	slices.Sort(ids)
	return ids[:min(most, len(ids))]
}
