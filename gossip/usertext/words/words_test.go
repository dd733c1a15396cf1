package words

import (
	"cmp"
	"slices"
	"testing"
)

func TestWords(t *testing.T) {
	names := []string{"a", "b", "c"}
	for n, want := range []string{"", "a", "a and b", "a, b and c"} {
		if got := List(names[:n]); got != want {
			t.Errorf("%d names: %q, want %q", n, got, want)
		}
	}
	if got := []string{Times(0), Times(1), Times(2), Times(3)}; !slices.Equal(got, []string{"0 times", "once", "twice", "3 times"}) {
		t.Errorf("%q", got)
	}
}

func TestCompare(t *testing.T) {
	sorted := []string{"", "9", "10", "n", "n-1", "n02", "n2", "n2a", "n10", "n10.2", "n10.11", "n99999999999999999999", "na"}
	for i, a := range sorted {
		for j, b := range sorted {
			if got := Compare(a, b); got != cmp.Compare(i, j) {
				t.Errorf("Compare(%q, %q) = %d", a, b, got)
			}
		}
	}
}
