//go:build linux

package main

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"
)

const second = time.Second

// begin is the start of a history with two hosts.
var begin = history{{Kind: kindHost, Host: "n1"}, {Kind: kindHost, Host: "n2"}, {Kind: kindHealed, Text: "the start"}}

func faultAt(s time.Duration) history {
	return history{{At: s * second, Kind: kindFault}, {At: s * second, Kind: kindHealed, Text: "round 1"}}
}

// repeat returns the events once for every second in a range.
func repeat(from, to time.Duration, events ...event) (h history) {
	for s := from; s <= to; s++ {
		for _, e := range events {
			e.At = s * second
			h = append(h, e)
		}
	}
	return h
}

type checkerCase struct {
	name  string
	parts []history
	want  string // part of a violation; empty for a valid history
}

func testChecker(t *testing.T, check func(history, *findings), cases []checkerCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			var f findings
			check(slices.Concat(begin, slices.Concat(c.parts...)), &f)
			if got := strings.Join(f.violations, "\n"); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
				t.Errorf("got violations %q, want %q", got, c.want)
			}
		})
	}
}

func TestPostgresChecker(t *testing.T) {
	inserts := func(from, to time.Duration, row uint64) history {
		return repeat(from, to, event{Kind: kindInsert, Host: "n1", Value: row})
	}
	set := func(nodes string) history { return repeat(2, 2, event{Kind: kindEligible, Host: "n1", Text: nodes}) }
	rows := func(text string) history { return repeat(10, 10, event{Kind: kindRows, Value: 3, Text: text}) }
	before, after := inserts(1, 1, 7), inserts(4, 5, 8)
	testChecker(t, postgresWorkload().judge, []checkerCase{
		{"all rows", []history{before, set("n1 n2"), after, rows("7 8 9")}, ""},
		{"lost row", []history{before, set("n1 n2"), after, rows("8")}, "rows are lost"},
		{"no standby", []history{before, set("n1"), after, rows("7 8")}, "with an eligible standby"},
		{"ineligible leader", []history{before, set("n2 n3"), after, rows("7 8")}, "n1 was the leader"},
		{"not read back", []history{before, set("n1 n2"), after}, "read back"},
	})
}

func TestLeaderChecker(t *testing.T) {
	defer func(all leaseList) { leads = all }(leads)
	leads = leaseList{"3s", "3000ms"}
	writes := func(from, to time.Duration, host string, token uint64) history {
		return repeat(from, to,
			event{Kind: kindWrite, Host: host, Key: "3s", Value: token}, event{Kind: kindWrite, Host: host, Key: "3000ms", Value: token})
	}
	thaw := func(host string) history { return repeat(20, 20, event{Kind: kindThaw, Host: host}) }
	first := slices.Concat(writes(0, 9, "n1", 1), faultAt(10))
	failover := slices.Concat(first, writes(12, 19, "n2", 2))
	testChecker(t, leaderWorkload().judge, []checkerCase{
		{"failover", []history{failover}, ""},
		{"old token", []history{failover, writes(20, 20, "n1", 1)}, "n1 wrote under token 1, after n2 wrote under 2"},
		{"shared token", []history{failover, writes(20, 20, "n1", 2)}, "belongs to n2"},
		{"old token on waking", []history{failover, thaw("n1"), writes(20, 20, "n1", 1)}, ""},
		{"shared token on waking", []history{failover, thaw("n1"), writes(20, 20, "n1", 2)}, "belongs to n2"},
		{"long after waking", []history{failover, thaw("n1"), writes(20, 21, "n1", 1)}, "at 21.0s"},
		{"another host woke", []history{failover, thaw("n2"), writes(20, 20, "n1", 1)}, "token 1"},
		{"rest of the old lease", []history{first, writes(10, 12, "n1", 1)}, "no recovery"},
		{"no renewal", []history{first, writes(11, 13, "n2", 2), writes(14, 16, "n1", 3)}, "no recovery"},
		{"slow failover", []history{first, writes(20, 25, "n2", 2)}, "the limit is 8s"},
		{"late leader", []history{first, writes(50, 60, "n2", 2)}, "no recovery"},
		{"one lead only", []history{repeat(0, 9, event{Kind: kindWrite, Host: "n1", Key: "3s", Value: 1})}, "no leader of 3000ms"},
		{"no writes", nil, "never worked"},
	})
}

func TestMembershipChecker(t *testing.T) {
	const right = "n1=alive n2=alive"
	views := func(from, to time.Duration, n2 string) history {
		return repeat(from, to, event{Kind: kindView, Host: "n1", Text: right}, event{Kind: kindView, Host: "n2", Text: n2})
	}
	testChecker(t, membershipWorkload().judge, []checkerCase{
		{"converges", []history{views(0, 14, "n1=failed n2=alive"), views(15, 20, right)}, ""},
		{"too late", []history{views(0, 15, "n1=failed n2=alive"), views(16, 20, right)}, "n1=failed"},
		{"agrees only at first", []history{views(0, 0, right), views(1, 20, "n1=failed n2=alive")}, "n1=failed"},
		{"missing member", []history{views(0, 20, "n2=alive")}, "no recovery"},
		{"extra member", []history{views(0, 20, right+" n9=alive")}, "n9"},
		{"no response", []history{views(0, 20, "connection refused")}, "refused"},
		{"probation ends", []history{views(0, 30, "n1=probation n2=alive"), views(31, 35, right)}, ""},
		{"suspicion ends", []history{views(0, 30, "n1=suspect n2=alive"), views(31, 35, right)}, ""},
		{"suspicion stays", []history{views(0, 60, "n1=suspect n2=alive")}, "at the end"},
		{"probation stays", []history{views(0, 60, "n1=probation n2=alive")}, "at the end"},
		{"repaired by the next fault", []history{views(0, 4, "n2=alive"), faultAt(5), views(5, 9, right)}, "after the start"},
		{"no views", nil, "never worked"},
	})
}

func TestLeakChecker(t *testing.T) {
	usage := func(from, to time.Duration, grown string, value uint64) history {
		var events history
		for _, u := range usageLimits {
			e := event{Kind: kindUsage, Host: "n1", Key: u.metric, Value: 100}
			if u.metric == grown {
				e.Value = value
			}
			events = append(events, e)
		}
		return repeat(from, to, events...)
	}
	spared := history{{Kind: kindSpared, Host: "n1"}}
	early := slices.Concat(spared, usage(0, 20, "", 0), faultAt(21))
	cases := []checkerCase{
		{"busy during the cooldown", []history{early, usage(21, 30, "go_goroutines", 900), usage(31, 36, "", 0)}, ""},
		{"no samples", []history{spared}, "too few samples"},
	}
	for metric, limit := range map[string]uint64{
		"go_goroutines": 105, "process_open_fds": 105, "process_resident_memory_bytes": 115, "go_memstats_heap_alloc_bytes": 115,
	} {
		cases = append(cases,
			checkerCase{metric + " at the limit", []history{early, usage(21, 40, metric, limit)}, ""},
			checkerCase{metric + " above it", []history{early, usage(21, 40, metric, limit+1)}, metric})
	}
	testChecker(t, leaksWorkload().judge, cases)
}

func TestVotersChecker(t *testing.T) {
	changed := history{{Kind: kindVotersSet, Text: "n1"}, {Kind: kindVotersSet, Text: "n2"}}
	testChecker(t, checkVoters, []checkerCase{
		{"as acknowledged", []history{changed, {{Kind: kindVotersSeen, Text: "n2"}}}, ""},
		{"rolled back", []history{changed, {{Kind: kindVotersSeen, Text: "n1"}}}, "should be n2"},
		{"state lost", []history{changed, {{Kind: kindVotersSeen, Text: "n2 (cannot vote: damaged)"}}}, "damaged"},
		{"never listed", []history{changed}, "no host"},
	})
}

func TestCrashChecker(t *testing.T) {
	wipe, full := event{Kind: kindFault, Key: "wipe-disk"}, event{Kind: kindFault, Key: "full-disk"}
	refusal := event{Kind: kindExit, Key: agentUnit, Text: "cannot use the data directory"}
	testChecker(t, checkCrashes, []checkerCase{
		{"no room for a new data directory", []history{{wipe, full, refusal}}, ""},
		{"an existing data directory is refused", []history{{wipe, {Kind: kindHealed}, full, refusal}}, "exited"},
		{"another exit on a new full disk", []history{{wipe, full, {Kind: kindExit, Key: agentUnit}}}, "exited"},
		{"a client exits", []history{{{Kind: kindExit, Key: "lead-a"}}}, ""},
		{"an agent exits", []history{{{Kind: kindExit, Key: agentUnit, Host: "n2"}}}, "n2 exited"},
		{"panic", []history{{{Kind: kindPanic, Text: "panic: oops"}}}, "oops"},
	})
}

func TestScheduleIsSeededAndCoversEveryFault(t *testing.T) {
	_, faults, err := selection()
	noError(t, err)
	deal := func(seed uint64) (plan string) {
		s, seen := newSchedule(seed, faults), map[string]bool{}
		for n := 0; len(seen) < len(faults)-1; n++ {
			r := s.next()
			plan += fmt.Sprintln(r.faults, r.gap, r.hold, r.seed)
			for _, f := range r.faults {
				switch {
				case seen[f.name] && n >= len(slices.Concat(opening...)):
					t.Fatalf("seed %d repeats %s before all faults have occurred", seed, f)
				case f.name == loseHost.name, slices.Contains(alone, f.name) && len(r.faults) > 1:
					t.Fatalf("seed %d has the round %v", seed, r.faults)
				case f.name == "power-loss" && (n >= len(opening[0]) || !r.lasting):
					t.Fatalf("seed %d does not begin with a lasting power loss", seed)
				}
				seen[f.name] = true
			}
		}
		if len(s.closing) != 1 {
			t.Fatalf("seed %d loses no host", seed)
		}
		return plan
	}
	for seed := range uint64(50) {
		if plan := deal(seed); plan != deal(seed) || plan == deal(seed+1) {
			t.Fatalf("seed %d does not determine the schedule", seed)
		}
	}
	for _, r := range slices.Concat(opening...) {
		for _, name := range r.faults {
			if _, err := choose("fault", name, slices.Clone(faults)); err != nil && clockFaults() != nil {
				t.Errorf("the opening has an %v", err)
			}
		}
	}
}

func TestHistoryReaderHandlesPartialRecords(t *testing.T) {
	live := bytes.NewBufferString("\x1e{\"kind\":\"a\"}\n\x1e{\"kind\":\"kil\x1e{\"kind\":")
	r := historyReader{live: live, report: io.Discard}
	r.read()
	live.WriteString("\"b\"}\n")
	if got, want := r.read(), (history{{Kind: "a"}, {Kind: "b"}}); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
