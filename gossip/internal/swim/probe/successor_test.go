package probe

import (
	"fmt"
	"slices"
	"testing"

	"heartbeat/membership"
)

// alive returns members n1 and so on.
func alive(count int) []membership.Member {
	all := make([]membership.Member, count)
	for i := range all {
		all[i] = membership.Member{Name: fmt.Sprint("n", i+1), State: membership.Alive}
	}
	return all
}

// Each member is the successor of one other, and who follows one after the other meets all.
func TestSuccessorsAreARing(t *testing.T) {
	for _, size := range []int{2, 3, 10, 500} {
		members := alive(size)
		at, met := members[0].Name, map[string]bool{}
		for range members {
			next, ok := Successor(at, slices.Values(members))
			if !ok || next.Name == at || met[next.Name] {
				t.Fatalf("%d members: %s follows %s (%v), after %d others", size, next.Name, at, ok, len(met))
			}
			at = next.Name
			met[at] = true
		}
	}
}

// Only who is alive is a successor, and all others keep theirs.
func TestWhoIsNotAliveIsPassedOver(t *testing.T) {
	members := alive(50)
	before := map[string]string{}
	for _, m := range members {
		next, _ := Successor(m.Name, slices.Values(members))
		before[m.Name] = next.Name
	}
	for _, state := range []membership.State{membership.Suspect, membership.Failed, membership.Left} {
		changed := alive(50)
		changed[7].State = state
		for _, m := range changed {
			next, ok := Successor(m.Name, slices.Values(changed))
			want := before[m.Name]
			if want == "n8" {
				want = before["n8"]
			}
			if !ok || next.Name != want {
				t.Errorf("n8 is %v: %s is followed by %s, want %s", state, m.Name, next.Name, want)
			}
		}
	}
	if next, ok := Successor("n1", slices.Values(alive(1))); ok {
		t.Errorf("%s follows n1, which is alone", next.Name)
	}
}

// Nodes of all versions must agree on the ring, or some members have no predecessor.
func TestPlacesAreKept(t *testing.T) {
	for name, want := range map[string]uint64{"n1": 0xc1c502251d126fb5, "n2": 0x668a99ba4985d84f, "web-1.example.org": 0x6c0cfb10dadeb743, "": 0xecba3df2c3383c52} {
		if got := place(name); got != want {
			t.Errorf("%q is at %#x, want %#x", name, got, want)
		}
	}
}
