package lead

import (
	"math/rand/v2"
	"testing"
	"time"
)

// A node follows new voters as soon as one of them responds. The others may not have received its question.
func TestNewVotersAreWarnedOfTheOldLeasesRepeatedly(t *testing.T) {
	old := &Voters{Group: 1, Longest: time.Minute, Members: []Member{{Name: "gone"}}}
	var d Directory
	d.Follow(old)
	d.Follow(&Voters{Group: 2, Members: []Member{{Name: "n1"}, {Name: "n2"}}})
	warned := map[string]int{}
	for range 2 * leftWarnings {
		at, needed := d.Next()
		if !needed {
			break
		}
		for _, out := range d.Tick(at, rand.Uint64) {
			if out.Letter.Known == old {
				warned[out.To]++
			}
		}
	}
	if _, needed := d.Next(); needed || warned["n1"] != leftWarnings || warned["n2"] != leftWarnings {
		t.Errorf("warnings: %v; more are due: %v", warned, needed)
	}
}
