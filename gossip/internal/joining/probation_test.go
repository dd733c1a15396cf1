package joining

import (
	"maps"
	"net/netip"
	"slices"
	"testing"
	"time"

	"heartbeat/membership"
)

// viewWithProbation lists the members "running", "failed" and "flapping". The last is on probation.
func viewWithProbation(t *testing.T) *membership.View {
	t.Helper()
	now, addr := time.Now(), netip.MustParseAddrPort("10.0.0.1:7946")
	core, err := membership.New(membership.Config{Self: "self", Verdicts: &membership.Verdicts{}}, now)
	if err != nil {
		t.Fatal(err)
	}
	for _, input := range []membership.Input{
		membership.Joined{Name: "running", Addr: addr, Incarnation: 1},
		membership.Record{Name: "failed", Addr: addr, State: membership.Failed},
		membership.Joined{Name: "flapping", Addr: addr, Incarnation: 1},
		membership.EngineFailed{Name: "flapping", Incarnation: 1},
		membership.Joined{Name: "flapping", Addr: addr, Incarnation: 2},
		membership.EngineFailed{Name: "flapping", Incarnation: 2},
		membership.Joined{Name: "flapping", Addr: addr, Incarnation: 3},
		membership.Joined{Name: "self", Addr: addr, Incarnation: 1}, // last, so that the failures need no witnesses
	} {
		now = now.Add(time.Second)
		core.Step(now, input)
	}
	view := core.View(now)
	if m, _ := view.Member("flapping"); !m.Probation {
		t.Fatalf("the flapping member is not on probation: %+v", m)
	}
	return view
}

func TestMemberOnProbationMayHearALeave(t *testing.T) {
	view := viewWithProbation(t)
	carry := &carryover{stayers: &stayers{view: view}}
	got := carry.checkpoint(view, nil).Returning.Unaware
	if want := []string{"failed"}; !slices.Equal(got, want) {
		t.Errorf("the members that are unaware of the leave are %q, want %q", got, want)
	}
}

func TestMemberOnProbationMayHaveStayed(t *testing.T) {
	view := viewWithProbation(t)
	got := LeavesAround(view, view)
	if want := (Leaves{"running": Stayed, "flapping": Stayed}); !maps.Equal(got, want) {
		t.Errorf("the leaves are %v, want %v", got, want)
	}
}
