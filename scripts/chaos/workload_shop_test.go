//go:build linux

package main

import (
	"testing"
	"time"
)

func TestShopChecker(t *testing.T) {
	pages := func(from, to time.Duration, problem string) history {
		h := repeat(from, to, event{Kind: kindPage, Text: problem})
		for i := range h {
			h[i].Value = uint64(h[i].At)
		}
		return h
	}
	moved := repeat(31, 31, event{Kind: kindMoved, Host: "n2"})
	testChecker(t, checkShop, []checkerCase{
		{"a failover", []history{crashAt(20, 1), pages(20, 25, "refused"), pages(26, 60, "")}, ""},
		{"a later outage", []history{crashAt(20, 1), pages(20, 30, ""), pages(31, 60, "503")}, "not served"},
		{"no quorum", []history{crashAt(20, 0), pages(20, 60, "503")}, ""},
		{"no announcement", []history{crashAt(20, 1), pages(20, 30, ""), moved, pages(31, 36, "timeout")}, "moved to n2"},
	})
}

func TestRequestsThatHangCount(t *testing.T) {
	// Every fifth request hangs in the given seconds, of a minute that begins at 20 s.
	hanging := func(from, to time.Duration) (h history) {
		for i := range time.Duration(600) {
			at := 20*second + i*second/10
			h = append(h, event{At: at, Kind: kindBegan, Value: uint64(at), Text: kindPage})
			if i%5 != 0 || at < from*second || at > to*second {
				h = append(h, event{At: at, Kind: kindPage, Value: uint64(at)})
			}
		}
		return h
	}
	if since, err := shopServes(hanging(20, 31)); err != nil || since < 31*second {
		t.Errorf("served from %v, want after 31s: %v", since, err)
	}
	testChecker(t, checkShop, []checkerCase{
		{"briefly", []history{crashAt(20, 1), hanging(30, 48)}, ""},
		{"after a recovery", []history{crashAt(20, 1), hanging(30, 60)}, "20% of the requests"},
	})
	for step, ok := range map[uint64]bool{1: true, 2: false} {
		pongs := repeat(1, 60, event{Kind: kindPong, Host: "n1"})
		for i := range pongs {
			pongs[i].Value = uint64(i) * step
		}
		if _, err := vipAnswers(nil, pongs); (err == nil) != ok {
			t.Errorf("one of %d pings is answered: %v", step, err)
		}
	}
}

func TestFileChecker(t *testing.T) {
	file := func(from, to time.Duration, state string) history {
		return repeat(from, to, event{Kind: kindFile, Host: "n1", Key: "lb", Text: state})
	}
	testChecker(t, func(h history, f *findings) { checkFiles(h, "lb", f) }, []checkerCase{
		{"repaired", []history{file(1, 20, "old"), file(21, 21, fileCurrent), file(22, 40, "old")}, ""},
		{"no agent", []history{file(1, 60, fileWaived)}, ""},
		{"stale", []history{file(1, 40, "old")}, "has been stale"},
	})
}

func TestSkippedRuns(t *testing.T) {
	run := func(at time.Duration) history {
		return repeat(at, at, event{Kind: kindTaskDue, Key: at.String()}, event{Kind: kindTaskStart, Key: at.String(), Host: "n1"})
	}
	healed, fault := history{{Kind: kindHealed}}, history{{Kind: kindFault}}
	testChecker(t, checkTasks, []checkerCase{
		{"none", []history{healed, run(4), run(8), run(12)}, ""},
		{"one", []history{healed, run(4), run(8)[:1], run(12)}, "skipped"},
		{"in a fault", []history{healed, run(4), fault, run(8)[:1], healed, run(12)}, ""},
	})
}
