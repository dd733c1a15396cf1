package tune

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/membership"
)

var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func at(seconds float64) time.Time { return start.Add(time.Duration(seconds * float64(time.Second))) }

// healthy is six days of seven members with the defaults, 2% loss and a harmless pause.
func healthy() Input {
	in := Input{
		Node: "n1", Started: start, From: start, Now: start.Add(6 * 24 * time.Hour), MinData: time.Hour, Size: 7,
		Settings: Settings{true, time.Second, 400 * time.Millisecond, 4, 3 * time.Second, 0},
		Pauses:   []Pause{{"n3", at(50), 2 * time.Second}},
		Events:   []Event{{At: at(51), Member: "n3", State: "suspect"}, {At: at(52), Member: "n3", State: "alive"}},
	}
	for i := range 7 {
		in.Members = append(in.Members, Member{fmt.Sprint("n", i+1), start, 1000, 40, time.Millisecond, 2 * time.Millisecond})
	}
	return in
}

// absent makes n7 fall silent at began. It is accused after 1 s, failed after 3 s and, unless away is 0, alive again.
func (in *Input) absent(began, away float64, reason string) {
	in.Events = append(in.Events, Event{At: at(began + 1), Member: "n7", State: "suspect"},
		Event{At: at(began + 3), Member: "n7", State: "failed", Reason: reason})
	if away > 0 {
		in.Events = append(in.Events, Event{At: at(began + away), Member: "n7", State: "alive"})
	}
}

func TestAdviceRules(t *testing.T) {
	beforeReturn := func(in *Input, ev Event) { in.Events = slices.Insert(in.Events, len(in.Events)-1, ev) }
	const unrefuted = "accused by n2 and not refuted for 3.996s"
	frozen := func(in *Input) {
		in.absent(100, 9, unrefuted)
		in.Pauses = append(in.Pauses, Pause{"n7", at(100), 8 * time.Second})
	}
	for name, c := range map[string]struct {
		change       func(*Input)
		advice, text string
	}{
		"healthy": {func(*Input) {}, "", "[] No change is recommended, after 6 days"},
		"outages": {func(in *Input) { in.absent(100, 3.5, ""); in.absent(9000, 3.5, "") }, "verdict.silence=5s",
			"n7 was unreachable for up to 3.5 s twice in 6 days and was declared failed both times.] Fix n7, or set " +
				"verdict.silence: 5s on all members. A dead host is then detected after 5 s instead of 3 s."},
		"pause": {func(in *Input) {
			in.absent(100, 9, membership.ProcessStalled)
			in.Pauses = append(in.Pauses, Pause{"n7", at(100), 8200 * time.Millisecond})
		}, "verdict.stall=10s", "paused for 8.2 s once"},
		"frozen virtual machine": {func(in *Input) {
			in.absent(100, 5, "")
			in.Pauses = append(in.Pauses, Pause{"n7", at(100), 4 * time.Second})
		}, "verdict.silence=5.5s", "unreachable for 4 s"},
		"pause, and a restart days later": {func(in *Input) {
			in.absent(100, 9, membership.ProcessStalled)
			in.Pauses, in.Members[6].Since = append(in.Pauses, Pause{"n7", at(100), 8 * time.Second}), at(300000)
		}, "verdict.stall=9.5s", ""},
		"probation is not part of the absence": {func(in *Input) {
			in.absent(100, 34, "")
			in.Events[len(in.Events)-1].Reason = "nobody has accused it for 30s since it came back"
		}, "verdict.silence=5.5s", ""},
		"advice was applied": {func(in *Input) {
			in.absent(100, 3.5, "")
			in.Started, in.Settings.Silence = at(200), 5*time.Second
		}, "", "is now 5s, which covers that"},
		"crash":   {func(in *Input) { in.absent(100, 4, membership.ProcessGone); in.Members[6].Since = at(103) }, "", "crashed"},
		"reboot":  {func(in *Input) { in.absent(100, 9, ""); in.Members[6].Since = at(108) }, "", "crashed"},
		"replace": {func(in *Input) { in.absent(100, 4, ""); in.Members[6].Since = at(99) }, "", "crashed"},
		"hung and killed": {func(in *Input) { in.absent(100, 9, membership.ProcessStalled); in.Members[6].Since = at(108) },
			"", "crashed"},
		"dead":        {func(in *Input) { in.absent(100, 0, "") }, "", "has not returned"},
		"just failed": {func(in *Input) { in.absent(100, 0, ""); in.Now = at(110) }, "", "is incomplete"},
		"on probation": {func(in *Input) { in.absent(100, 4, ""); in.absent(200, 0, ""); in.Probation = []string{"n7"} },
			"verdict.silence=5.5s", "[Not counted: n7 (once): the member is still failed or on probation, so the length " +
				"of its absence is not known yet.] The advice is incomplete"},
		"on probation after a pause": {func(in *Input) {
			in.absent(100, 0, membership.ProcessStalled)
			in.Pauses, in.Probation = append(in.Pauses, Pause{"n7", at(100), 8 * time.Second}), []string{"n7"}
		}, "verdict.stall=9.5s", "is incomplete"},
		"no quorum": {func(in *Input) { in.absent(100, 9, unrefuted) }, "", "without a quorum"},
		"no quorum, stalled": {func(in *Input) { in.absent(100, 9, unrefuted+"; "+membership.ProcessStalled) },
			"verdict.stall=10.5s", ""},
		"no quorum, frozen":   {frozen, "verdict.silence=9.5s", ""},
		"two members, frozen": {func(in *Input) { frozen(in); in.Size = 2 }, "verdict.silence=9.5s", ""},
		"later restart":       {func(in *Input) { in.absent(100, 4, ""); in.Members[6].Since = at(5000) }, "", "cannot be judged"},
		"older release": {func(in *Input) { in.absent(100, 4, ""); in.Members, in.Unknown = in.Members[:6], []string{"n7"} },
			"", "No measurements from n7"},
		"gap":         {func(in *Input) { in.absent(100, 9, ""); beforeReturn(in, Event{Gap: true}) }, "", "has gaps"},
		"long outage": {func(in *Input) { in.absent(100, 60, "") }, "", "more than 20 s"},
		"firewall":    {func(in *Input) { in.absent(100, 4, membership.ProcessGone) }, "", "rejects gossip"},
		"observer cut off": {func(in *Input) { in.absent(100, 9, ""); beforeReturn(in, Event{At: at(104), Condition: "isolated"}) },
			"", "n1 itself was cut off"},
		"observer paused": {func(in *Input) { in.Pauses = []Pause{{"n1", at(9), 8 * time.Second}} }, "", "n1 itself was paused"},
		"memberlist":      {func(in *Input) { in.absent(100, 9, ""); in.Settings.Verdicts = false }, "", "has no effect"},
		"loss": {func(in *Input) {
			for i := range in.Members {
				in.Members[i].Lost, in.Members[i].P90 = 190, time.Second
			}
		}, "", "10% of packets were lost in the 6 days since the members started"},
		"latency": {func(in *Input) {
			in.From = in.Now.Add(-2 * time.Hour) // --since does not shorten the measurements
			for i := range in.Members {
				in.Members[i].P90 = time.Second
			}
		}, "", "took over 1s in the 6 days since"},
		"young cluster": {func(in *Input) { in.Now = at(600) }, "", "Too little data: there is 10 minutes"},
		"short history": {func(in *Input) { in.From = in.Now.Add(-time.Minute) }, "", "Too little data"},
		"alone":         {func(in *Input) { in.Members = in.Members[:1] }, "", "Too little data"},
	} {
		in := healthy()
		c.change(&in)
		r := Advise(in)
		for i, ev := range in.Events { // the same history as today's agents store it, with other words
			if in.Events[i] = withCause(ev); in.Events[i].Cause == "" && ev.State == "failed" {
				in.Events[i].Cause = "quorum"
			}
			in.Events[i].Reason = "reworded"
		}
		if reworded := Advise(in); !reflect.DeepEqual(r, reworded) {
			t.Errorf("%s: the advice depends on the words of events:\n%+v\n%+v", name, r, reworded)
		}
		var advice []string
		for _, a := range r.Advice {
			advice = append(advice, a.Setting+"="+a.Value)
		}
		text := fmt.Sprint(r.Advice, r.Notes, " ", r.Summary)
		if strings.Join(advice, ",") != c.advice || !strings.Contains(text, c.text) ||
			r.Pending == nil && r.Enough == strings.Contains(text, "Too little") ||
			(r.Pending != nil) != strings.Contains(c.text, "is incomplete") {
			t.Errorf("%s: want %q and %q, got %q, enough %v: %s", name, c.advice, c.text, advice, r.Enough, text)
		}
	}
}

func TestScenarioOfALargeClusterKeepsItsStallTimeout(t *testing.T) {
	in := healthy()
	in.Size = 100
	in.absent(100, 4, "")
	text := Scenario(in, "lan", nil)
	for _, want := range []string{"nodes: 20\n", `verdict.stall: "9s"`, "latency: 0.5ms", "loss: 2.02%",
		"for: 4s, pause: {nodes: n20, machine: true}", "for: 2s, pause: {nodes: n19, machine: false}"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing from:\n%s", want, text)
		}
	}
}
