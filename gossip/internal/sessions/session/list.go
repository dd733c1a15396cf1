package session

// idsDegree is the degree of the B-tree of IDs.
const idsDegree = 32

// IDsAfter returns the first IDs that sort after the given one, in order. Its cost depends on most, which must be
// positive, and hardly on the size of the table.
func (t *Table) IDsAfter(after string, most int) []string {
	ids := make([]string, 0, min(most, t.ids.Len()))
	t.ids.AscendGreaterOrEqual(after, func(id string) bool {
		if id != after {
			ids = append(ids, id)
		}
		return len(ids) < most
	})
	return ids
}
