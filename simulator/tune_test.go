package simulator

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/testtier"
)

func threeNodes(t *testing.T, text string, set ...string) *Experiment {
	t.Helper()
	const head = "version: 1\nname: test\ncluster: {nodes: 3, warmup: 2s, join: {converged: true}}\nnetwork: {latency: 1ms}\n"
	e, err := Parse("test.yaml", []byte(head+text), set...)
	if err != nil {
		t.Fatal(err)
	}
	return e
}

func frozenFor(length string) string {
	return "duration: 11s\ntimeline: [{at: 1s, for: " + length + ", pause: {node: n2, machine: true}}]\n"
}

func tuneArm(ctx context.Context, t *testing.T, e *Experiment, opts TuneOptions) *result.TunedArm {
	t.Helper()
	opts.T, opts.FreshSeeds = t, 4
	res, err := Tune(ctx, e, []Arm{AsItIs()}, opts)
	if err != nil {
		t.Fatal(err)
	}
	return &res.Arms[0]
}

func tunedSetting(a *result.TunedArm, key string) (s result.TunedSetting) {
	if i := slices.IndexFunc(a.Settings, func(s result.TunedSetting) bool { return s.Key == key }); i >= 0 {
		s = a.Settings[i]
	}
	return s
}

func TestScenariosEncryptByDefault(t *testing.T) {
	bytes := func(set ...string) float64 {
		res, err := Run(t.Context(), threeNodes(t, "duration: 20s", set...), Options{T: t})
		if err != nil {
			t.Fatal(err)
		}
		return float64(res.Runs[0].Load.UDP.BytesOut / res.Runs[0].Load.UDP.PacketsOut)
	}
	for _, detector := range []string{"detector=verdicts", "detector=upstream"} {
		if usual, plain := bytes(detector), bytes(detector, "encryption=false"); usual < plain+10 {
			t.Errorf("%s: a packet has %.0f bytes by default, and %.0f without a key", detector, usual, plain)
		}
	}
}

func TestBurstsFailNodesThatIndependentLossDoesNot(t *testing.T) {
	testtier.System(t)
	const text = "duration: 200s\nseeds: 1-3\ntimeline: [{at: 0s, for: 200s, link: {from: n1, to: all, both: true, loss: 20%}}]"
	falsePositives := func(set ...string) (n int) {
		res, err := Run(t.Context(), threeNodes(t, text, set...), Options{T: t})
		if err != nil {
			t.Fatal(err)
		}
		for _, run := range res.Runs {
			if n += run.Verdicts.False(); run.Verdicts.Justified.Sum() > 0 {
				t.Errorf("%v: the oracle took the loss for cuts", set)
			}
		}
		return n
	}
	if independent, bursts := falsePositives(), falsePositives("link.burst=8s"); bursts <= independent {
		t.Errorf("%d false positives with bursts, and %d without", bursts, independent)
	}
}

func TestTuneLeavesAMarginAboveTheFault(t *testing.T) {
	testtier.System(t)
	e := threeNodes(t, frozenFor("8s")+"brief_outage: 8s")
	a := tuneArm(t.Context(), t, e, TuneOptions{})
	s := tunedSetting(a, "verdict.silence")
	// The silence begins before the freeze, whose longer form takes 10 s.
	if silence, _ := time.ParseDuration(s.Value); silence < 10*time.Second || silence > 13*time.Second {
		t.Errorf("advised %+v for a freeze of 8s", s)
	}
	if a.Outcome != result.TuneChange || s.LimitedBy != "n2 frozen for 8s" || a.Evidence.Runs != 8 {
		t.Errorf("%+v", a)
	}
	if first, _ := strconv.Atoi(strings.Split(a.Evidence.Seeds, "-")[0]); first <= measuringSeeds {
		t.Errorf("confirmed on seeds %s, which the search has used", a.Evidence.Seeds)
	}
	if a.Before.Wrong == 0 || a.After.Wrong > 0 || a.After.DeadHost < a.Before.DeadHost+3 {
		t.Errorf("before %+v, after %+v", a.Before, a.After)
	}
	if a.After.Crash > 2 || a.After.Hung.Never() || a.After.Hung < 8 {
		t.Errorf("after %+v", a.After)
	}
}

func TestTuneAnswers(t *testing.T) {
	testtier.System(t)
	for _, tt := range []struct {
		name, text string
		set        []string
		packets    float64
		outcome    result.TuneOutcome
		want       string // in the obstacle, the notes or the settings
	}{
		{name: "names what is missing", text: "duration: 5s", outcome: result.TuneChange, want: "no frozen host"},
		{name: "accepts a long outage", text: frozenFor("8s"), outcome: result.TuneChange, want: "n2 frozen for 8s. To tolerate"},
		{name: "obeys an expectation", text: frozenFor("8s") + "expect: [{false_positives: 0}]",
			outcome: result.TuneChange, want: "verdict.silence=1"},
		{name: "names the expectation", text: "duration: 9s\ntimeline: [{at: 1s, kill: n3}]\nexpect: [{detected: {max: 1ms}}]",
			outcome: result.TuneNone, want: `the expectation "all nodes declare each dead node failed`},
		{name: "keeps the fastest settings", text: "duration: 5s", set: []string{"verdict.silence=2s", "verdict.stall=1s"},
			outcome: result.TuneKeep},
		{name: "spends allowed packets", text: "duration: 5s", packets: 2, outcome: result.TuneChange, want: "probe.interval="},
	} {
		t.Run(tt.name, func(t *testing.T) {
			a := tuneArm(t.Context(), t, threeNodes(t, tt.text, tt.set...), TuneOptions{Packets: tt.packets})
			got := strings.Join(slices.Concat(a.Notes, a.Overrides(), []string{a.Obstacle}), "\n")
			if a.Outcome != tt.outcome || !strings.Contains(got, tt.want) {
				t.Errorf("%s, want %s with %q:\n%s", a.Outcome, tt.outcome, tt.want, got)
			}
			if offered := strings.Contains(got, "add --packets"); offered != (tt.outcome == result.TuneNone) {
				t.Errorf("faster probes are to be offered only if no setting helps:\n%s", got)
			}
			if tt.packets == 0 && strings.Contains(strings.Join(a.Overrides(), " "), "probe.") {
				t.Errorf("changed the probes without being allowed to:\n%s", got)
			}
		})
	}
}

func TestCheckStopsAtTheFirstWrongVerdict(t *testing.T) {
	e := threeNodes(t, "duration: 100h\nseeds: 1-9\ntimeline: [{at: 1s, for: 5s, pause: {node: n2, machine: true}}]", "verdict.silence=2s")
	a := tuneArm(t.Context(), t, e, TuneOptions{Check: true})
	if a.Outcome != result.TuneFailed || !strings.HasPrefix(a.Obstacle, "in seed 1 with each fault a quarter longer") {
		t.Errorf("%+v", a)
	}
}

// n2 hears that it is suspected, but its refutation is lost. memberlist then needs a full sync to clear the suspicion.
const lostRefutation = "duration: 5s\ntimeline: [{at: 1s, for: 4s, link: {from: n2, to: all, loss: 100%}}]"

func TestCheckWaitsForVerdictsBeyondTheDuration(t *testing.T) {
	e := threeNodes(t, lostRefutation, "seeds=1-30", "detector=upstream", "suspicion.mult=8")
	if a := tuneArm(t.Context(), t, e, TuneOptions{Check: true}); a.Outcome != result.TuneFailed {
		t.Errorf("%+v", a)
	}
}

func TestTuneLetsMemberlistRepeatRefutations(t *testing.T) {
	testtier.System(t)
	a := tuneArm(t.Context(), t, threeNodes(t, lostRefutation, "detector=upstream"), TuneOptions{})
	if a.Outcome != result.TuneChange || tunedSetting(a, "gossip.retransmit_mult").Value != "64" {
		t.Errorf("%+v", a)
	}
}

func TestInterruptedTuneHasItsBestSettings(t *testing.T) {
	testtier.System(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	a := tuneArm(ctx, t, threeNodes(t, frozenFor("4s")), TuneOptions{Status: func(text string) {
		if strings.Contains(text, "confirming") {
			cancel()
		}
	}})
	if a.Outcome != result.TuneUnconfirmed || tunedSetting(a, "verdict.silence").LimitedBy == "" || a.Evidence.Runs > 0 {
		t.Errorf("%+v", a)
	}
}

func TestSettingsThatFailedInTheSearchAreNotKept(t *testing.T) {
	e := threeNodes(t, frozenFor("8s")+"brief_outage: 8s")
	search, err := newTuner(e, AsItIs(), TuneOptions{Options: Options{T: t}.withEngine()})
	if err != nil {
		t.Fatal(err)
	}
	search.seeds = search.seeds[:1]
	if err := search.fit(t.Context(), search.space.bases(1)[0]); err != nil {
		t.Fatal(err)
	}
	search.seeds = nil // no other run shows the flaw
	if err := search.keepIfSafe(t.Context()); err != nil || search.answer.Outcome == result.TuneKeep {
		t.Errorf("%+v (%v)", search.answer, err)
	}
}
