package membership

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// Whatever happens between them, isolation checks keep the table's invariants, and once all have answered nobody is
// held silent.
func TestIsolationChecksAmongOtherInputs(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		cfg := drawConfig(t)
		if rapid.Bool().Draw(t, "verdicts") {
			cfg.Verdicts = &Verdicts{}
		}
		core, now := newCore(t, cfg), epoch
		names := make([]string, 8)
		for i := range names {
			names[i] = fmt.Sprint("n", i)
		}
		known := map[string]State{}
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			now = now.Add(time.Duration(rapid.IntRange(0, 40).Draw(t, "quarters of seconds")) * time.Second / 4)
			var in Input
			switch some := rapid.SliceOf(rapid.SampledFrom(names)).Draw(t, "names"); rapid.IntRange(0, 3).Draw(t, "kind") {
			case 0:
				in = RollCall{Silent: some}
			case 1:
				in = RollCall{Answering: some}
			default:
				in = drawInput(t)
			}
			effects := core.Step(now, in)
			v := core.View(now)
			checkChanges(t, known, effects, v, now)
			checkView(t, v)
			checkCore(t, core)
			checkWake(t, core, now)
		}
		core.Step(now, RollCall{Answering: names})
		for _, r := range core.table.rows {
			if r.missedAt != 0 || r.lost && r.phase != phaseHeldBack {
				t.Fatalf("%s answers and is still missed: %+v", r.fact.name, r)
			}
		}
	})
}

// What the engine drops after this node has held it failed for longer than it remembers anybody is forgotten at once.
func TestTheEngineDropsTheForgotten(t *testing.T) {
	core := newCore(t, Config{Self: "n0", SuspicionLapse: time.Second, FailedRetention: time.Second})
	core.Step(epoch, Joined{Name: "n1", Addr: netip.MustParseAddrPort("10.0.0.1:7946")})
	core.Step(epoch, RollCall{Silent: []string{"n1"}})
	core.Step(epoch.Add(2*time.Second), Tick{})
	core.Step(epoch.Add(4*time.Second), EngineFailed{Name: "n1"})
	if m, known := core.View(epoch).Member("n1"); known {
		t.Errorf("it is still %v", m.State)
	}
}

// Who is told silent twice in the very first moment answers again like anybody else.
func TestSilentTwiceAtOnce(t *testing.T) {
	core := newCore(t, Config{Self: "n0"})
	for _, name := range []string{"n0", "n1", "n2"} {
		core.Step(epoch, Joined{Name: name, Addr: netip.MustParseAddrPort("10.0.0.1:7946")})
	}
	core.Step(epoch, RollCall{Silent: []string{"n1", "n2"}})
	core.Step(epoch, RollCall{Silent: []string{"n1", "n2"}})
	core.Step(epoch, RollCall{Answering: []string{"n1", "n2"}})
	if m, _ := core.View(epoch).Member("n1"); m.State != Alive {
		t.Errorf("it answers, and is %v", m.State)
	}
}
