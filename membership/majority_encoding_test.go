package membership

import (
	"bytes"
	"testing"
	"time"
)

// Whatever a peer sends, the core remembers a bounded list, and that list survives a checkpoint.
func FuzzRemovals(f *testing.F) {
	var many []Removal
	for i := range uint32(2 * MaxRemovals) {
		many = append(many, Removal{Member: i, Epoch: i / 3, Step: RemovalStep(1 + i%3)})
	}
	f.Add(EncodeRemovals(many[:3]), []byte{1, 2, 3})
	f.Add(EncodeRemovals(many[MaxRemovals:]), EncodeRemovals(many))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		merged := func(lists ...[]byte) []byte {
			core, _ := New(Config{Self: "n1"}, epoch)
			core.Step(epoch, Joined{Name: "n1"})
			for _, list := range lists {
				core.Step(epoch.Add(time.Second), Removals{List: DecodeRemovals(list), Saved: true})
			}
			return EncodeRemovals(core.Removals())
		}
		list := merged(first, second)
		if len(list) > MaxRemovals*removalBytes {
			t.Errorf("the list has %d bytes", len(list))
		}
		if !bytes.Equal(list, merged(second, first)) || !bytes.Equal(list, merged(list)) {
			t.Error("the list depends on the order of the merges, or changes in a restart")
		}
	})
}
