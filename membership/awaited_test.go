package membership

import "testing"

// Rule 10.
func TestRestartedHalfYieldsToTheHalfThatItAwaits(t *testing.T) {
	for other, loses := range map[string]bool{"a": true, "z": false} {
		core, names := filled(t, 2)
		absent := []string{other + "1", other + "2"}
		var stable []uint32
		for _, name := range append(names, absent...) {
			stable = append(stable, StableHash(name))
		}
		core.Step(epoch, Inherited{Stable: stable})
		if !core.View(epoch).Majority().MayAct() {
			t.Error("it loses a tie before it misses anybody")
		}
		core.Step(epoch, Awaited{Names: absent, Stable: stable})
		if got := !core.View(epoch).Majority().MayAct(); got != loses {
			t.Errorf("against %v, it yields: %v", absent, got)
		}
	}
}
