package session

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/btree"
)

func TestAPageDoesNotScanTheTable(t *testing.T) {
	comparisons := 0
	table := &Table{ids: btree.NewG(idsDegree, func(a, b string) bool { comparisons++; return a < b })}
	for i := range 10_000 {
		table.ids.ReplaceOrInsert(fmt.Sprintf("%05d", i))
	}
	comparisons = 0
	if got := table.IDsAfter("04999", 2); !slices.Equal(got, []string{"05000", "05001"}) || comparisons > 100 {
		t.Errorf("got %v after %d comparisons", got, comparisons)
	}
}
