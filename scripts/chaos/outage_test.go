//go:build linux

package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// crashAt is the start of an outage in which n1 has no power, and n2 and n3 are healthy.
func crashAt(s time.Duration, quorum uint64) history {
	return repeat(s, s, event{Kind: kindHost, Host: "n3"}, event{Kind: kindFault, Key: "power-loss"},
		event{Kind: kindKilled, Host: "n1"}, event{Kind: kindDown, Host: "n1"},
		event{Kind: kindHealthy, Host: "n2"}, event{Kind: kindHealthy, Host: "n3"},
		event{Kind: kindOutage, Text: "round 1", Value: quorum})
}

func TestProgressIsRequiredDuringFaults(t *testing.T) {
	defer func(all leaseList) { leads = all }(leads)
	leads = leaseList{"3s", "10s"}
	writes := func(from, to time.Duration, token uint64) history {
		e := event{Kind: kindWrite, Host: fmt.Sprint("n", token), Key: "3s", Value: token}
		long := e
		long.Key = "10s"
		return repeat(from, to, e, long)
	}
	views := func(state string) history {
		text := "n1=" + state + " n2=alive n3=alive"
		return repeat(25, 25, event{Kind: kindView, Host: "n2", Text: text}, event{Kind: kindView, Host: "n3", Text: text})
	}
	task := func(key string) history {
		return repeat(25, 25, event{Kind: kindTaskDue, Key: key}, event{Kind: kindTaskStart, Key: key})
	}
	job := repeat(25, 25, event{Kind: kindJobDue, Key: "a"}, event{Kind: kindJobStart, Key: "a", Host: "n2"},
		event{Kind: kindJobExit, Key: "a", Host: "n2"})
	opened := repeat(10, 10, event{Kind: kindOpened, Host: "n1", Key: "a", Text: fmt.Sprint(int64(10 * second))})
	released := repeat(30, 30, event{Kind: kindReleased, Key: "a", Text: fmt.Sprint(int64(30*second), " lost n1")})
	starved := repeat(21, 30, event{Kind: kindStarved, Value: uint64(second)})
	for _, c := range []struct {
		name           string
		w              *workload
		before, during history
		quorum         uint64
		want           bool
	}{
		{"failover", leaderWorkload(), nil, writes(30, 34, 2), 1, true},
		{"no failover", leaderWorkload(), nil, nil, 1, false},
		{"no failover without a quorum", leaderWorkload(), nil, nil, 0, true},
		{"only the rest of a lease", leaderWorkload(), nil, writes(20, 29, 1), 1, false},
		{"the leader stays", leaderWorkload(), nil, writes(20, 31, 1), 1, true},
		{"slow failover", leaderWorkload(), nil, writes(36, 40, 2), 1, false},
		{"slow failover on a busy machine", leaderWorkload(), nil, slices.Concat(starved, writes(36, 40, 2)), 1, true},
		{"the address moves", vipWorkload(), nil, repeat(25, 30, event{Kind: kindPong, Host: "n2"}), 1, true},
		{"the address is gone", vipWorkload(), nil, nil, 1, false},
		{"a job runs", jobsWorkload(), nil, job, 1, true},
		{"no job runs", jobsWorkload(), nil, job[:1], 1, false},
		{"tasks run", tasksWorkload(), nil, slices.Concat(task("a"), task("b")), 1, true},
		{"tasks stop", tasksWorkload(), nil, slices.Concat(task("a"), task("b")[:1]), 1, false},
		{"the crash is seen", membershipWorkload(), nil, views("failed"), 0, true},
		{"one host misses the crash", membershipWorkload(), nil, slices.Concat(views("failed")[:1], views("suspect")[1:]), 0, false},
		{"sessions are released", sessionsWorkload(), opened, released, 0, true},
		{"sessions stay", sessionsWorkload(), opened, nil, 0, false},
	} {
		for length, want := range map[time.Duration]bool{200: c.want, 1: true} { // a short outage proves nothing
			h := slices.Concat(begin[:2], c.before, crashAt(20, c.quorum), c.during)
			h = append(h.until(func(e event) bool { return e.At > (20+length)*second }), repeat(20+length, 20+length, event{Kind: kindStarved})...)
			var f findings
			c.w.judgeSoFar(h, &f)
			if got := strings.Join(f.violations, "\n"); (got == "") != want || !want && !strings.Contains(got, "no progress") {
				t.Errorf("%s, for %d s: got violations %q", c.name, length, got)
			}
		}
	}
}

func TestOnlySlowVotersExcuseScheduledRuns(t *testing.T) {
	for _, c := range []struct {
		clocks string // in the order in which they are set
		want   bool
	}{
		{"", true},
		{"n2=3m", true},
		{"n2=-3m", false},
		{"n2=-3m n2=0s", true},
		{"n1=-3m", true}, // it has no power
		{"n4=-3m", true}, // it is no voter
	} {
		var h history
		for setting := range strings.FieldsSeq(c.clocks) {
			host, by, _ := strings.Cut(setting, "=")
			h = append(h, event{Kind: kindClock, Host: host, Text: by})
		}
		for _, host := range []string{"n1", "n2", "n3"} {
			h = append(h, event{Kind: kindVoter, Host: host})
		}
		if got := append(h, crashAt(20, 1)...).outages()[0].runsAreDue(); got != c.want {
			t.Errorf("with the clocks %q: got %v, want %v", c.clocks, got, c.want)
		}
	}
}

func TestPassedDeadlineIsNeverExtended(t *testing.T) {
	var h history
	for at, passed := time.Duration(0), false; at < 40*second; at += 50 * time.Millisecond {
		e := event{At: at}
		if at%second == 0 && at > 0 {
			e.Kind, e.Value = kindStarved, uint64(second)
		}
		if h = append(h, e); passed && !h.outlasts(10*second) || at > 35*second && !passed {
			t.Fatalf("at %v the deadline is %v", at, h.deadline(10*second))
		}
		passed = at > second && h.outlasts(10*second)
	}
}

func TestIdleWorkloadsFail(t *testing.T) {
	activity := func(host, why string) history {
		h := history{{Kind: kindPong, Host: host}, {Kind: kindJobStart, Host: host}, {Kind: kindReleased, Text: "0 " + why + " n1"}}
		for _, lead := range leads {
			h = append(h, event{Kind: kindWrite, Host: host, Key: lead})
		}
		return h
	}
	for _, w := range []*workload{leaderWorkload(), vipWorkload(), jobsWorkload(), sessionsWorkload()} {
		idle := activity("n1", "expired")
		if w.exercised(slices.Concat(idle, idle)) || !w.exercised(slices.Concat(idle, activity("n2", "lost"))) {
			t.Errorf("%s does not tell a run with a failover from one without", w)
		}
	}
}

func TestLargestConnected(t *testing.T) {
	for links, want := range map[string]string{
		"":               "[1 2 3 4 5]",
		"21 31 41 51":    "[2 3 4 5]",
		"13 14 15 23 24": "[3 4 5]",
	} {
		var hosts []*host
		for i := range 5 {
			hosts = append(hosts, &host{name: fmt.Sprint(i + 1), impairedFrom: map[*host]int{}})
		}
		for link := range strings.FieldsSeq(links) {
			hosts[link[1]-'1'].impairedFrom[hosts[link[0]-'1']]++
		}
		if got := fmt.Sprint(largestConnected(hosts)); got != want {
			t.Errorf("without the links %q: got %s, want %s", links, got, want)
		}
	}
}

func TestKeysChecker(t *testing.T) {
	rotated := func(key, n2 string) history {
		return history{{Kind: kindKeys, Host: "n1", Text: key}, {Kind: kindKeys, Host: "n2", Text: n2}, {Kind: kindRotated, Text: key}}
	}
	testChecker(t, keysWorkload().judge, []checkerCase{
		{"rotated", []history{rotated("a", "a"), rotated("b", "b")}, ""},
		{"left behind", []history{rotated("a", "a"), rotated("b", "a")}, "n2 has: a"},
		{"old key kept", []history{rotated("a", "a"), rotated("b", "b a")}, "n2 has: b a"},
		{"same key", []history{rotated("a", "a"), rotated("a", "a")}, "still a"},
		{"never finishes", []history{{{Kind: kindRotation}}}, "keeps failing"},
	})
}

func TestTasksChecker(t *testing.T) {
	start := func(key, host string) history { return history{{Kind: kindTaskStart, Key: key, Host: host}} }
	testChecker(t, checkTasks, []checkerCase{
		{"once", []history{start("a", "n1"), start("b", "n1")}, ""},
		{"twice", []history{start("a", "n1"), start("b", "n1"), start("a", "n2")}, "on n1 and n2"},
	})
}
