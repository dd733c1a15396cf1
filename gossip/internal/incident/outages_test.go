package incident

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// follow records two further minutes after the last loss, beside three running members. Members whose names begin with
// "c" return a minute after that loss. It returns the states of the changes that name each member.
func follow(t *testing.T, lost []Member) (map[string][]string, *Outages) {
	t.Helper()
	var outages Outages
	var history History
	states := make(map[string][]string)
	last := slices.MinFunc(lost, latestFirst).Since
	for now := time.Unix(0, 0); now.Before(last.Add(2 * time.Minute)); now = now.Add(20 * time.Second) {
		members := []Member{{Name: "n1"}, {Name: "n2"}, {Name: "n3"}}
		for _, m := range lost {
			returned := m.Name[0] == 'c' && now.After(last.Add(time.Minute))
			m.Lost = !m.Since.After(now) && !returned
			members = append(members, m)
		}
		var present []Brief
		for _, i := range outages.Update(members) {
			present = append(present, i.Brief())
		}
		for _, c := range history.Update(present, now, now) {
			for _, name := range c.Lost.Names {
				states[name] = append(states[name], c.State)
			}
		}
		if len(present) > MaxOutages {
			t.Fatalf("%d outages are followed", len(present))
		}
	}
	return states, &outages
}

func TestEachOutageStartsAndEnds(t *testing.T) {
	crashed, silent := Member{}, Member{Silent: true}
	for name, lost := range map[string][]Member{
		"after one crash":           slices.Concat(series("w", 1, 1, 0, 0, crashed), series("c", 1, 1, 60, 0, silent)),
		"just after a crash":        slices.Concat(series("w", 1, 1, 0, 0, crashed), series("c", 1, 1, 20, 0, silent)),
		"after 40 dead hosts":       slices.Concat(series("w", 40, 1, 0, 40, silent), series("c", 1, 1, 1700, 0, silent)),
		"amid dead hosts":           slices.Concat(series("w", 9, 1, 0, 80, silent), series("c", 1, 1, 200, 0, silent)),
		"after batches of its size": slices.Concat(series("w", 12, 2, 0, 60, silent), series("c", 2, 2, 400, 0, silent)),
		"this side, after a zone":   slices.Concat(series("w", 4, 4, 0, 0, silent), series("c", 5, 5, 400, 0, silent)),
	} {
		states, _ := follow(t, lost)
		for _, m := range lost {
			want := []string{Started}
			if m.Name[0] == 'c' {
				want = append(want, Ended)
			}
			if !slices.Equal(states[m.Name], want) {
				t.Errorf("%s: %s has the events %q, want %q", name, m.Name, states[m.Name], want)
			}
		}
	}
}

func TestLateVerdictsExtendAnOutage(t *testing.T) {
	states, _ := follow(t, series("c", 2, 1, 0, 15, Member{Silent: true}))
	if got := fmt.Sprint(states); got != "map[c1:[started changed ended] c2:[changed ended]]" {
		t.Error(got)
	}
}

func TestChurnDropsTheOldestOutages(t *testing.T) {
	const failures = MaxOutages + 10
	churn := series("w", failures, 1, 0, 40, Member{})
	states, outages := follow(t, slices.Concat(churn, series("c", 1, 1, 40*failures, 0, Member{Silent: true})))
	for name, dropped := range map[string]bool{"w1": true, "w11": true, "c1": false} {
		got := outages.Dropped(Brief{Lost: Group{Names: []string{name}}})
		if got != dropped || !slices.Equal(states[name], []string{Started, Ended}) {
			t.Errorf("%s has the events %q; dropped: %v", name, states[name], got)
		}
	}
}

func TestOutageOfMostMembersNamesThisSide(t *testing.T) {
	var outages Outages
	old, cut := series("w", 2, 2, 0, 0, Member{Silent: true}), series("c", 3, 3, 400, 0, Member{Silent: true})
	got := outages.Update(slices.Concat([]Member{{Name: "n1"}}, old, cut))
	if len(got) != 2 || len(got[0].Side) > 0 || !slices.Equal(got[1].Side, []string{"n1"}) {
		t.Errorf("want an old failure, and then n1 cut off: %+v", got)
	}
}
