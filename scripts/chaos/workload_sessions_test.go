//go:build linux

package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestSessionsChecker(t *testing.T) {
	at := func(s float64, kind string, epoch uint64, text string) event {
		d := time.Duration(s * float64(time.Second))
		return event{At: d, Kind: kind, Host: "n1", Key: "a", Value: epoch, Text: fmt.Sprint(int64(d), " ", text)}
	}
	opened := at(10, kindOpened, 5, "")
	crash := func(s time.Duration) event { return event{At: s * time.Second, Kind: kindKilled, Host: "n1"} }
	starved := event{At: 11 * second, Kind: kindStarved, Value: uint64(second)}
	clock := func(s time.Duration, by string) event {
		return event{At: s * second, Kind: kindClock, Host: "n1", Text: by}
	}
	restart := history{{At: 11 * second, Kind: kindFault, Key: "restart-agent"}, {At: 60 * second, Kind: kindHealed}}
	for _, tt := range []struct {
		want   string
		events history
	}{
		{"", history{opened, at(16, kindReleased, 5, "expired n1")}},
		{"never released", history{opened}},
		{"never released", history{opened, crash(12)}},
		{"", history{opened, crash(11)}},
		{"", history{opened, starved, crash(12)}},
		{"never released", history{opened, {At: 11 * second, Kind: kindKilled, Host: "n2"}}},
		{"only an agent", history{opened, restart[0], at(16, kindReleased, 5, "lost n1"), restart[1]}},
		{"", history{opened, restart[0], at(42, kindReleased, 5, "lost n1"), restart[1]}},
		{"", history{opened, clock(11, "-2s"), at(14, kindReleased, 5, "expired n1")}},
		{"despite a keepalive", history{opened, clock(11, "-2s"), at(12, kindReleased, 5, "expired n1")}},
		{"", history{opened, at(12, kindClosing, 5, "")}},
		{"", history{opened, at(12, kindOpened, 6, ""), at(18, kindReleased, 6, "expired n1")}},
		{"despite a keepalive", history{opened, at(14, kindKeptAlive, 0, "a@5"), at(16, kindReleased, 5, "expired n1")}},
		{"", history{opened, at(11, kindSeenAlive, 0, "n1 n2"), at(16, kindReleased, 5, "lost n1")}},
		{"within the grace", history{opened, at(13, kindSeenAlive, 0, "n1 n2"), at(16, kindReleased, 5, "lost n1")}},
		{"", history{opened, at(16, kindReleased, 5, "expired n1"), clock(200, "-3m"), at(201, kindOpened, 4, "")}},
		{"has reconnected", history{opened, at(16, kindReleased, 5, "expired n1"), at(201, kindOpened, 4, ""), clock(202, "-3m")}},
		{"has reconnected", history{opened, at(17, kindOpened, 5, ""), at(16, kindReleased, 5, "lost n1")}},
	} {
		other := history{at(1, kindOpened, 1, ""), at(7, kindReleased, 1, "expired n1")}
		other[0].Key, other[1].Key = "b", "b"
		var f findings
		checkReleases(append(other, tt.events...), &f)
		checkAllReleased(append(other, tt.events...), &f)
		if got := strings.Join(f.violations, "\n"); !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("%v: the violations are %q, want %q", tt.events, got, tt.want)
		}
	}
}

func TestSessionsOfTheLastHostNeedItsDisk(t *testing.T) {
	stopping := func(host string, s time.Duration) event { return event{At: s * second, Kind: kindStopping, Host: host} }
	fault := event{At: 10 * second, Kind: kindFault, Key: "shutdown-all"}
	for _, tt := range []struct {
		opened   time.Duration
		stopped  history
		violates bool
	}{
		{12, history{stopping("n1", 11), stopping("n2", 15)}, true},
		{16, history{stopping("n1", 11), stopping("n2", 15)}, false},
		{16, history{stopping("n1", 5), stopping("n2", 15)}, true},
	} {
		opened := event{At: tt.opened * second, Kind: kindOpened, Host: "n3", Key: "a", Value: 1, Text: fmt.Sprint(int64(tt.opened * second))}
		before := append(history{fault, opened}, tt.stopped...)
		slices.SortFunc(before, func(a, b event) int { return cmp.Compare(a.At, b.At) })
		o := outage{hosts: []string{"n1", "n2", "n3"}, healthy: []string{"n1", "n2"}, down: []string{"n3"}, faults: history{fault}, before: before}
		if required, err := deadHostsReleased(o); !required || (err != nil) != tt.violates {
			t.Errorf("%+v: %v, %v", tt, required, err)
		}
	}
}
