package simulator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"heartbeat/simulator/internal/overview"
	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/scenario"
)

// Arm is one side of a comparison: overrides under a name.
type Arm struct {
	Label    string
	Set      []string    // key=value
	Scenario *Experiment // what is run in place of the experiment that is compared; nil: that
}

// of is what the arm runs when e is compared: with the overrides and the seeds of that.
func (a Arm) of(e *Experiment) (*Experiment, error) {
	if a.Scenario == nil {
		return e.With(a.Set...)
	}
	exp, err := a.Scenario.With(slices.Concat(e.set, a.Set)...)
	if err == nil {
		exp.Scenario.Seeds = e.Scenario.Seeds
	}
	return exp, err
}

// Presets are arms that are known by name: those of others, to compare with, and
// heartbeat's own.
//
//   - memberlist: upstream memberlist alone, with its own defaults, Lifeguard included.
//   - memberlist-fast: the same, with a probe interval short enough to notice a dead host in about 3 s at 30 nodes.
//   - swim: memberlist without what Lifeguard adds to the SWIM paper: no stretching of probes by nodes that are slow
//     themselves, and a suspicion timeout that does not depend on how many accuse.
//   - replacement: heartbeat/gossip/memberlist, the drop-in replacement, with memberlist's defaults.
//   - verdicts: heartbeat without partition healing and digests.
//   - heartbeat: everything as shipped, with verdicts.
func Presets() []Arm {
	const alone = "detector=" + scenario.Upstream
	return []Arm{
		{Label: "memberlist", Set: []string{alone}},
		{Label: "memberlist-fast", Set: []string{alone, "probe.interval=380ms", "probe.timeout=190ms"}},
		{Label: "swim", Set: []string{alone, "probe.awareness_max=1", "suspicion.max_timeout_mult=1"}},
		{Label: "replacement", Set: []string{"detector=" + scenario.Replacement}},
		{Label: "verdicts", Set: engineAlone("detector=verdicts")},
		{Label: "heartbeat", Set: []string{"detector=verdicts"}},
	}
}

// engineAlone adds to the overrides those that turn off what heartbeat adds to the engine beside the detector.
func engineAlone(set ...string) []string {
	return append(set, "heal.interval=0", "sync.digest=false", "sync.interval=30s")
}

// AsItIs is the arm without overrides.
func AsItIs() Arm { return Arm{Label: "as it is", Set: []string{}} }

// ParseArm reads an arm: label:key=value,key=value; key=value,key=value, which
// is its own label; label: without overrides; the name of a preset; or another
// scenario, built in or a file.
func ParseArm(text string) (Arm, error) {
	if i := slices.IndexFunc(Presets(), func(a Arm) bool { return a.Label == text }); i >= 0 {
		return Presets()[i], nil
	}
	if !strings.Contains(text, "=") && !strings.HasSuffix(text, ":") {
		e, err := Load(text, nil)
		if err == nil {
			return Arm{Label: text, Set: []string{}, Scenario: e}, nil
		}
		if strings.ContainsAny(text, `./\`) { // a file
			return Arm{}, err
		}
	}
	label, list := text, text
	if colon := strings.IndexByte(text, ':'); colon >= 0 && !strings.Contains(text[:colon], "=") {
		label, list = text[:colon], text[colon+1:]
	}
	arm := Arm{Label: strings.TrimSpace(label), Set: []string{}}
	if arm.Label == "" {
		return arm, fmt.Errorf("the arm %q has no label: use the form fast:probe.interval=500ms,suspicion.mult=3", text)
	}
	for kv := range strings.SplitSeq(list, ",") {
		kv = strings.TrimSpace(kv)
		switch key, _, ok := strings.Cut(kv, "="); {
		case kv == "" && list == "":
		case !ok && list == text:
			var names []string
			for _, p := range Presets() {
				names = append(names, p.Label)
			}
			return arm, fmt.Errorf("unknown arm %q: use a preset (%s), a scenario, or label:key=value,key=value", text, strings.Join(names, ", "))
		case !ok:
			return arm, fmt.Errorf("the arm %q: %q is not of the form key=value", text, kv)
		case key == "seeds":
			return arm, fmt.Errorf("the arm %q cannot set seeds: all arms must use the same seeds", text)
		default:
			arm.Set = append(arm.Set, kv)
		}
	}
	return arm, nil
}

// Compare runs the experiment with the same seeds under two or more groups of
// overrides, or beside other scenarios, and says which differences from the first are real. All arms are
// checked before the first is run.
//
// When ctx ends early the result has the arms that were begun and is marked as
// partial, and the error is nil. opts.TraceDir is not used.
func Compare(ctx context.Context, e *Experiment, arms []Arm, opts Options) (*result.Comparison, error) {
	if len(arms) < 2 {
		return nil, errors.New("a comparison requires at least two arms")
	}
	if err := checkLabels(arms); err != nil {
		return nil, err
	}
	done, partial, err := runArms(ctx, e, arms, opts)
	if done == nil {
		return nil, err
	}
	c := &result.Comparison{Version: result.Version, Arms: done, Against: []oracle.Comparison{}, Partial: partial}
	for i := 1; i < len(done); i++ {
		c.Against = append(c.Against, oracle.Compare(done[0].Result.Runs, done[i].Result.Runs))
		if done[i].Extra != nil {
			c.AgainstExtra = append(c.AgainstExtra, oracle.CompareVerdicts(done[0].Extra.Runs, done[i].Extra.Runs))
		}
	}
	return c, cmp.Or(err, alignTimelines(e, arms, done))
}

func checkLabels(arms []Arm) error {
	for i, a := range arms {
		if slices.ContainsFunc(arms[:i], func(b Arm) bool { return b.Label == a.Label }) {
			return fmt.Errorf("two arms are named %q: give each a unique label", a.Label)
		}
	}
	return nil
}

// alignTimelines shows the same seed in all arms that ran, which are the first ones.
func alignTimelines(e *Experiment, arms []Arm, done []result.Arm) error {
	var scenarios []*scenario.Scenario
	var results []*result.Result
	for i := range done {
		exp, err := arms[i].of(e)
		if err != nil {
			return err
		}
		scenarios, results = append(scenarios, exp.Scenario), append(results, done[i].Result)
	}
	return overview.SetTimelines(scenarios, results...)
}
