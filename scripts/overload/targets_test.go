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
		{row{phase: "heal", rightAfter: 30 * time.Second, wrong: 8}, 9, ""},
		{row{phase: "heal", rightAfter: 31 * time.Second}, 9, "at most 30s"},
		{row{phase: "heal", rightAfter: never}, 9, "wrong at the end"},
		{row{phase: "split", wrong: 9}, 9, "Serf's 9"},
	} {
		got := strings.Join(misses([]row{{phase: "start"}, {phase: "idle", packets: 2}, tc.row}, tc.serf), "; ")
		if (got == "") != (tc.want == "") || !strings.Contains(got, tc.want) {
			t.Errorf("%+v: got %q", tc, got)
		}
	}
}

func TestViewsFollowALog(t *testing.T) {
	log, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	a := &agent{host: &host{name: "n10"}, log: log, event: heartbeat.event, view: map[string]bool{}}
	for _, step := range []struct {
		text  string
		right bool
		wrong int
	}{
		{`{"event":"joined","member":"n10"}` + "\n" + `{"event":"failed","member":"n1`, true, 0},
		{`0"}` + "\n", false, 1},
		{`{"event":"recovered","member":"n10"}` + "\n", true, 0},
	} {
		a.unread.WriteString(step.text)
		right, wrong, err := idle.judgeViews([]*agent{a})
		if err != nil || right != step.right || wrong != step.wrong {
			t.Errorf("%+v: got %v, %d, %v", step, right, wrong, err)
		}
	}
}
