package trace

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"heartbeat/simulator/oracle"
)

// written makes a trace of four nodes from entries "TIME ACTION NODE" and "TIME OBSERVERS KIND SUBJECT INCARNATION".
// Each further observer comes 10 ms later. The kind failed! is a false positive.
func written(t *testing.T, entries string) (string, *Log) {
	var text strings.Builder
	w, g := NewWriter(&text, 0), NewLog(nil)
	w.Write(0, Line{Kind: KindBegin, Nodes: []string{"n1", "n2", "n3", "n4"}})
	for entry := range strings.SplitSeq(entries, ";") {
		f := strings.Fields(entry)
		at, err := time.ParseDuration(f[0] + "s")
		if err != nil {
			t.Fatal(err)
		}
		if len(f) == 3 {
			w.Write(at, Line{Kind: KindAction, Action: f[1], Text: f[0] + f[1], Fault: "a cut", Nodes: f[2:]})
			continue
		}
		incarnation, _ := strconv.Atoi(f[4])
		kind, wrong := strings.CutSuffix(f[2], "!")
		for observer := range strings.SplitSeq(f[1], ",") {
			w.Write(at, Line{Kind: kind, Observer: observer, Subject: f[3], Incarnation: uint32(incarnation), FalsePositive: wrong})
			at += 10 * time.Millisecond
		}
	}
	if err := errors.Join(w.Close(), Read(strings.NewReader(text.String()), func(l Line) error { g.Add(l); return nil })); err != nil {
		t.Fatal(err)
	}
	return text.String(), g
}

const refutedFreeze = `5 freeze n4; 6 n2,n1,n3 suspected n4 1; 6.4 n1,n2 testified n4 1; 6.5 n1,n2,n3 unreachable n4 1;
	9 resume n4; 9 n1 reachable n4 1; 9 n1,n2,n3 refuted n4 2`

func TestTell(t *testing.T) {
	for name, tt := range map[string]struct{ entries, story, times string }{
		"a refutation": {refutedFreeze, `5.00s n4 freezes
			6.00s n2 suspects n4 (incarnation 1) all 3 know after 20 ms
			6.40s 2 witnesses testify all 3 see it unreachable by 6.52s
			9.00s n4 refutes with incarnation 2 all 3 know after 20 ms; no verdict`, "[0.02]"},
		"a restart is no refutation": {"1 kill n4; 2 n1,n2,n3 suspected n4 1; 3 n1,n2,n3 failed n4 1; 8 start n4; 9 n1,n2 joined n4 2",
			`3.00s n1 declares n4 failed all 3 see it failed by 3.02s
			8.00s n4 starts again
			9.00s n4 is back with incarnation 2 2 of 3 know after 10 ms`, "[0.02]"},
		"a false positive comes first, without missing facts": {"1 kill n3; 2 n1 failed n3 0; 3 n1 suspected n4 0; 7 n1 failed! n4 0",
			`3.00s n1 suspects n4 1 of 2 knows
			7.00s n1 wrongly declares n4 failed 1 of 2 sees it failed by 7.00s`, "[]"},
		"a mass failure, whose verdict a starting node copies": {
			"1 power-off n3; 1 power-off n4; 7 n1,n2 failed n3 1; 8 n1,n2 failed n4 1; 60 start n4; 61 n4 failed n3 1",
			`1.00s 2 nodes lose power
			7.00s n1 declares n3 failed all 2 see it failed by 7.01s`, "[]"},
		"a suspicion from the warm-up": {"5 n2 suspected n4 2; 6 n1 failed! n4 1",
			"0.00s n4 was suspected before time 0, in the warm-up (incarnation 1) 6.00s n1 wrongly declares n4 failed", "[]"},
		"a verdict that follows another node's suspicion": {"1 n2 suspected n4 2; 5 n2 failed n4 2; 6 n1 failed! n4 1",
			"1.00s n2 suspects n4 (incarnation 2) 6.00s n1 wrongly declares n4 failed", "[]"},
		"a late refutation": {"1 n1,n2 suspected n4 1; 2 n2 refuted n4 2; 7 n1 failed! n4 1; 9 n1 joined n4 2",
			"by 7.00s 9.00s the refutation reaches n1 too late", "[]"},
		"a lost refutation": {"1 n1,n2 suspected n4 1; 2 n2 refuted n4 2; 7 n1 failed! n4 1",
			"by 7.00s 7.00s the refutation has not reached n1", "[]"},
		"a flapping fault": {"1 on n4; 2 n1 suspected n4 1; 3 off n4; 4 n1 refuted n4 2; 5 on n4",
			"3.00s the fault lifts until 5.00s", "[]"},
		"a suspicion waits for a repair": {"1 on n3; 2 n1,n2 suspected n4 1; 20 off n3; 20 n3 suspected n4 1",
			"2 of 3 know after 10 ms, 1 more after a repair", "[]"},
		"a suspicion waits for its relay": {"1 pause n2; 2 n1 suspected n4 1; 20 resume n2; 21 n2,n3 suspected n4 1",
			"1 of 2 knows, 1 more after a repair", "[]"},
		"a refutation waits for a repair": {
			"1 n1,n2,n3 suspected n4 1; 2 on n3; 3 n1,n2 refuted n4 2; 20 off n3; 21 n3 refuted n4 2",
			"incarnation 2 2 of 3 know after 10 ms, 1 more after a repair", "[0.02]"},
		"the subject returns meanwhile": {"1 freeze n4; 2 n1,n2 suspected n4 1; 2.1 resume n4; 2.2 n3 suspected n4 1",
			"all 3 know after 200 ms", "[0.2]"},
		"other suspicions": {"1 n1,n2 suspected n4 1; 2 n1,n2 refuted n4 2; 3 n1 suspected n4 2; 4 n1 suspected n3 1",
			"This is one of 2 suspicions of n4. Other suspected members: n3.", "[]"},
		"one side of a cut": {"1 on n4; 2 n1,n2 suspected n4 1; 3 off n4; 4 n1,n2 lapsed n4 1",
			`1.00s a cut
			2.00s n1 suspects n4 (incarnation 1) 2 of 3 know after 10 ms
			3.00s the fault ends
			4.00s n1 drops the suspicion all 2 see it alive by 4.01s; no verdict`, "[]"},
		"a paused observer":                      {"1 pause n3; 2 n1,n2 suspected n4 1; 9 resume n3; 9 n3 suspected n4 1", "all 2 know after 10 ms", "[0.01]"},
		"an old doubt about a node that crashes": {"1 n1 suspected n4 1; 30 kill n4; 31 n2,n3 suspected n4 1", "31.00s n2 suspects", "[]"},
		"two incarnations overlap":               {"1 n1,n2 suspected n4 1; 2 n1 refuted n4 2; 3 n3 suspected n4 2", "2 of 3 know after 10 ms", "[]"},
		"one incarnation twice":                  {"1 n1 suspected n4 1; 2 n1 lapsed n4 1; 5 n2,n3,n1 suspected n4 1", "5.00s n2 suspects", "[0.02]"},
	} {
		text, g := written(t, tt.entries)
		var got strings.Builder
		if _, err := Tell(&got, strings.NewReader(text), ""); err != nil || !strings.Contains(oneLine(got.String()), oneLine(tt.story)) {
			t.Errorf("%s: %v\n%s", name, err, &got)
		}
		if d, _ := g.Result(); fmt.Sprintf("%g", d.Times) != tt.times {
			t.Errorf("%s: all know after %g, want %s", name, d.Times, tt.times)
		}
	}
}

func TestViewsOfASuspect(t *testing.T) {
	_, g := written(t, refutedFreeze)
	_, s := g.Result()
	want := []oracle.StateChange{{At: 6.01, State: "suspect"}, {At: 6.5, State: "unreachable"}, {At: 9, State: "alive again"}}
	if diff := cmp.Diff(want, s.Views[0].Changes); diff != "" || len(s.Views) != 3 {
		t.Errorf("%d views; that of n1 (-want +got):\n%s", len(s.Views), diff)
	}
}

func TestTellClaimsOnlyWhatATraceShows(t *testing.T) {
	const oldAndCutOff = `{"t":5,"kind":"action","text":"on: at 5s for 4s: n3 is a frozen host: packets are lost","nodes":["n3"]}
{"t":6,"kind":"suspected","observer":"n1","subject":"n3"}
{"t":6.1,"kind":"suspected","observer":"n2","subject":"n3"}
{"t":7,"kind":"truncated"}`
	const want = "5.00s  n3 is a frozen host\n6.00s  n1 suspects n3  2 know after 100 ms\nThe trace reached its size limit"
	var got strings.Builder
	if _, err := Tell(&got, strings.NewReader(oldAndCutOff), "n3"); err != nil || !strings.HasPrefix(got.String(), want) {
		t.Errorf("%v\n%s", err, &got)
	}
	if _, err := Tell(&got, strings.NewReader(oldAndCutOff), "n1"); !errors.Is(err, ErrNoSuspicion) {
		t.Errorf("about an observer: %v", err)
	}
}

func TestAMassFailureIsToldByItsSize(t *testing.T) {
	const verdicts = `{"t":7,"kind":"failed","observer":"n1","subject":"n3","cause":"mass_failure"}
{"t":8,"kind":"failed","observer":"n1","subject":"n4","cause":"mass_failure"}
{"t":8,"kind":"failed","observer":"n1","subject":"n5","cause":"quorum"}
{"t":8,"kind":"failed","observer":"n2","subject":"n6","cause":"mass_failure"}
{"t":60,"kind":"failed","observer":"n1","subject":"n7","cause":"mass_failure"}`
	var got strings.Builder
	_, err := Tell(&got, strings.NewReader(verdicts), "")
	if err != nil || !strings.Contains(got.String(), "Reason: one of 2 members that went silent together.") {
		t.Errorf("%v\n%s", err, &got)
	}
}
