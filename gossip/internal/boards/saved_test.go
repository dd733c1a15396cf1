package boards

import (
	"slices"
	"testing"
)

func TestServingInstancesAreSavedBeforeDrains(t *testing.T) {
	got := servingFirst(map[string][]uint64{"a": {}, "b": {1}, "c": {}, "d": {2}})
	if want := []string{"b", "d", "a", "c"}; !slices.Equal(got, want) {
		t.Errorf("the order is %v, want %v", got, want)
	}
}
