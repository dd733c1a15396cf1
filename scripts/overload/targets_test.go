//go:build linux

package main

import (
	"os"
	"strings"
	"testing"
	"time"
)

func TestMisses(t *testing.T) {
	for _, tc := range []struct {
		row  row
		serf int
		want string
	}{
		{row{phase: "blip", final: 3.9}, 0, ""},
		{row{phase: "blip", final: 4}, 0, "want below 4.0"},
		{row{phase: "blip", wrong: 1}, 9, "1 wrong verdicts"},
		{row{phase: "idle", wrong: 1}, 9, "1 wrong verdicts"},
		{row{phase: "flap", wrong: 1}, 9, "1 wrong verdicts"},
		{row{phase: "stop", wrong: 1}, 9, "1 wrong verdicts"},
		{row{phase: "split", rightAfter: 15 * time.Second}, 9, ""},
		{row{phase: "split", rightAfter: 26 * time.Second}, 9, "at most 25s"},
		{row{phase: "heal", rightAfter: 6 * time.Second, wrong: 8}, 9, ""},
		{row{phase: "heal", rightAfter: 7 * time.Second}, 9, "at most 6s"},
		{row{phase: "die", rightAfter: 10 * time.Second, fullBytes: 999}, 9, ""},
		{row{phase: "die", rightAfter: 17 * time.Second}, 9, "at most 16s"},
		{row{phase: "die", fullBytes: 1000}, 9, "Serf's 1000"},
		{row{phase: "heal", rightAfter: never}, 9, "wrong at the end"},
		{row{phase: "split", wrong: 9}, 9, "Serf's 9"},
	} {
		rows := []row{{phase: "start"}, {phase: "idle", packets: 2}, tc.row}
		got := strings.Join(misses(rows, score{splitVerdicts: tc.serf, dieBytes: 1000}), "; ")
		if (got == "") != (tc.want == "") || !strings.Contains(got, tc.want) {
			t.Errorf("%+v: got %q", tc, got)
		}
	}
}

func TestStarvedMisses(t *testing.T) {
	for want, blip := range map[string]row{
		"":         {wrong: 5},
		"21 wrong": {wrong: 6},
		"the end":  {rightAfter: never},
	} {
		got := strings.Join(starvedMisses([]row{{phase: "start", wrong: 15}, {phase: "idle"}, blip}), "; ")
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%+v: got %q", blip, got)
		}
	}
}

func TestPlan(t *testing.T) {
	for list, want := range map[string]string{
		"split,blip":            "split,heal,blip",
		"split,heal,die,subnet": "split,heal,die",
		"blip,heal":             "the phase heal must follow split",
		"die,idle":              "the phase idle cannot follow die",
		"flop":                  `unknown phase "flop"`,
	} {
		phases, err := plan(strings.Split(list, ","))
		var names []string
		for _, p := range phases {
			names = append(names, p.name)
		}
		if err != nil && !strings.HasPrefix(err.Error(), want) || err == nil && strings.Join(names, ",") != want {
			t.Errorf("%s: got %v, %v; want %s", list, names, err, want)
		}
	}
}

func TestPhasesEndEarly(t *testing.T) {
	const s = time.Second
	for _, tc := range []struct {
		end    ending
		row    row
		steady time.Duration
		want   bool
	}{
		{whenIdle, row{watched: 15 * s, rightAfter: 5 * s, final: 2}, 10 * s, true},
		{whenIdle, row{watched: 14 * s, rightAfter: 5 * s, final: 2}, 10 * s, false},
		{whenIdle, row{watched: 15 * s, rightAfter: 5 * s, final: 9}, 10 * s, false},
		{whenRight, row{watched: 15 * s, rightAfter: 5 * s, final: 9}, 10 * s, true},
		{whenRight, row{watched: 29 * s, rightAfter: never}, 10 * s, false},
		{whenRight, row{watched: 30 * s, rightAfter: never}, 10 * s, true},
		{whenRight, row{watched: 29 * s}, 0, false},
		{atLength, row{watched: 29 * s}, 10 * s, false},
	} {
		p := phase{length: 30 * s, end: tc.end}
		if got := p.over(&tc.row, tc.steady); got != tc.want {
			t.Errorf("%+v: got %v", tc, got)
		}
	}
}

func TestViewsFollowALog(t *testing.T) {
	log, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	a := &agent{host: &host{name: "n10"}, log: log, event: heartbeat("").event, view: map[string]bool{}}
	for _, step := range []struct {
		text  string
		right bool
		wrong int
	}{
		{`{"event":"joined","member":"n10"}` + "\n" + `{"event":"failed","member":"n1`, true, 0},
		{`0"}` + "\n", false, 1},
		{`{"event":"recovered","member":"n10"}` + "\n", true, 0},
		{`{"event":"joined","member":"dead"}` + "\n", false, 0},
		{`{"event":"failed","member":"dead"}` + "\n", true, 0},
	} {
		a.unread.WriteString(step.text)
		right, wrong, err := idle.judgeViews([]*agent{a})
		if err != nil || right != step.right || wrong != step.wrong {
			t.Errorf("%+v: got %v, %d, %v", step, right, wrong, err)
		}
	}
}

func TestJoinsAreJudgedByTheirMedians(t *testing.T) {
	start := func(kilobytes float64) row { return row{phase: "start", kilobytes: kilobytes} }
	for median, met := range map[float64]bool{109: true, 111: false} {
		rows := map[string][]row{"serf": {start(100)}, "heartbeat": {start(500), start(1), start(median)}}
		if err := judgeJoins(rows, true); (err == nil) != met || judgeJoins(rows, false) != nil {
			t.Errorf("with a median of %v kB: %v", median, err)
		}
	}
}
