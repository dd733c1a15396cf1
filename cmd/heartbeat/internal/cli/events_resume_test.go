package cli

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// A field that is no longer read is missing when the position is saved again.
func TestStoredHookPosition(t *testing.T) {
	sample, err := os.ReadFile("../test/promises/testdata/old/next/replace.hook")
	if err != nil {
		t.Fatal(err)
	}
	var p hookPosition
	if err := json.Unmarshal(sample, &p); err != nil || !p.valid() {
		t.Fatalf("the position %+v is not valid: %v", p, err)
	}
	saved, err := json.Marshal(p)
	if err != nil {
		t.Fatal(err)
	}
	var before, after any
	if json.Unmarshal(sample, &before) != nil || json.Unmarshal(saved, &after) != nil || !cmp.Equal(before, after) {
		t.Errorf("the position has changed (-sample +saved):\n%s", cmp.Diff(before, after))
	}
}
