//go:build linux

package main

import (
	"slices"
	"testing"
	"time"
)

func TestVIPChecker(t *testing.T) {
	pongs := func(from, to time.Duration, host string) history {
		h := repeat(from, to, event{Kind: kindPong, Host: host})
		for i := range h {
			h[i].Value = uint64(h[i].At / second)
		}
		return h
	}
	first := slices.Concat(pongs(0, 9, "n1"), faultAt(10))
	testChecker(t, vipWorkload().judge, []checkerCase{
		{"failover", []history{first, pongs(12, 19, "n2")}, ""},
		{"a delayed answer", []history{first, pongs(12, 19, "n2"), pongs(11, 11, "n1")}, ""},
		{"two hosts answer", []history{first, pongs(10, 12, "n1"), pongs(12, 19, "n2")}, "both n1 and n2"},
		{"rest of the old lifetime", []history{first, pongs(10, 12, "n1")}, "no recovery"},
		{"it comes and goes", []history{first, pongs(11, 13, "n2"), pongs(15, 17, "n2")}, "no recovery"},
		{"no answers", nil, "never worked"},
	})
}

func TestJobsChecker(t *testing.T) {
	// run has the exit codes of n1 and n2, and the hosts that executed its command.
	run := func(key string, code, n1, n2 uint64, started ...string) history {
		h := history{{Kind: kindJobDue, Key: key, Value: code}}
		for _, host := range started {
			h = append(h, event{Kind: kindJobStart, Key: key, Host: host})
		}
		return append(h, event{Kind: kindJobExit, Key: key, Host: "n1", Value: n1},
			event{Kind: kindJobExit, Key: key, Host: "n2", Value: n2}, event{Kind: kindJobOver, Key: key})
	}
	first, last, fault := run("a", 0, 0, 0, "n1"), run("z", 0, 0, 0, "n2"), faultAt(0)
	during := func(h history) []history { return []history{first, fault[:1], h, fault[1:], last} }
	testChecker(t, jobsWorkload().judge, []checkerCase{
		{"once", during(run("b", 0, 0, 0, "n2")), ""},
		{"fails visibly", during(run("b", 3, 3, 0, "n1")), ""},
		{"missed visibly", during(run("b", 0, 1, 255)), ""},
		{"twice", during(run("b", 0, 0, 0, "n1", "n2")), "b ran twice, on n1 and n2"},
		{"twice on one host", during(run("b", 3, 3, 1, "n1", "n1")), "b ran twice"},
		{"missed silently", during(run("b", 0, 1, 0)), "never started, but n2 exited 0"},
		{"fails silently", during(run("b", 3, 0, 0, "n1")), "failed on n1"},
		{"covered because of a wrong clock", during(append(history{{Kind: kindClock, Text: "1h"}}, run("unnamed-1", 0, 0, 0)...)), ""},
		{"repeated because of a wrong clock", during(append(history{{Kind: kindClock, Text: "1h"}}, run("b", 0, 0, 0, "n1", "n2")...)), "twice"},
		{"missed without a fault", []history{first, run("b", 0, 1, 1)}, "no fault was in effect"},
		{"nothing runs after the fault", []history{first, fault}, "no recovery"},
		{"no runs", nil, "never worked"},
	})
}
