//go:build !race

package lead

import (
	"flag"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
)

var worldHours = flag.Int("world-hours", 0, "so many hours among faults instead of a few")

// TestNeverTwoHolders runs voters and holders among faults. With -world-hours it also holds a lead's availability against what is promised.
func TestNeverTwoHolders(t *testing.T) {
	testtier.System(t)
	for _, run := range []struct{ voters, hours, many int }{{3, 1, *worldHours}, {5, 1, *worldHours * 3 / 10}} {
		var held time.Duration
		var hours, holders, changes, reinstalled int
		share := func() float64 { return 100 * held.Hours() / float64(hours) }
		tell := func() {
			t.Logf("%d voters, %d hours: somebody held the lead for %.1f %% of the time, %d holders of two leads; %d voters were changed, %d installed anew",
				run.voters, hours, share(), holders, changes, reinstalled)
		}
		inHours(rough(run.voters), max(run.hours, run.many), func(seed uint64, w *world) {
			for _, wrong := range [][]string{w.twice, w.backward, w.broken} {
				if len(wrong) > 0 {
					t.Errorf("%d voters, seed %d: %s, and %d more", run.voters, seed, wrong[0], len(wrong)-1)
				}
			}
			held += w.held
			hours, holders, changes, reinstalled = hours+1, holders+w.holders, changes+w.changes, reinstalled+w.reinstalled
			if hours%50 == 0 {
				tell()
			}
		})
		tell()
		if run.many > 0 && share() < 88 || share() < 50 {
			t.Errorf("%d voters: somebody held the lead for only %.1f %% of the time", run.voters, share())
		}
	}
}

// inHours lets so many worlds go on for an hour each, one on each processor, and calls done after each.
func inHours(c conditions, hours int, done func(seed uint64, w *world)) {
	var mu sync.Mutex
	var running sync.WaitGroup
	next := uint64(0)
	for range min(hours, runtime.GOMAXPROCS(0)) {
		running.Go(func() {
			for {
				mu.Lock()
				seed := next
				next++
				mu.Unlock()
				if seed >= uint64(hours) {
					return
				}
				w := newWorld(c, seed)
				w.run(time.Hour)
				mu.Lock()
				done(seed, w)
				mu.Unlock()
			}
		})
	}
	running.Wait()
}

// Each rule of the package's comment is needed: without it something goes wrong.
func TestEachRuleIsNeeded(t *testing.T) {
	testtier.System(t)
	if !*switchable {
		rerunWithSwitches(t)
		return
	}
	among := func(change func(*conditions)) func(*testing.T) string {
		return func(t *testing.T) string {
			c := rough(3)
			c.leads = 8
			change(&c)
			return wrongAmongFaults(c)
		}
	}
	extended := func(c *conditions) { c.extended, c.leads = true, 2 }
	for _, tt := range []struct {
		name  string
		rule  *bool
		wrong func(*testing.T) string
	}{
		{"a holder counts from when it asked", &without.fromAsking, among(func(*conditions) {})},
		{"a holder takes less than the lease, and the others let more pass", &without.margins, among(func(c *conditions) { c.drift = 0.014 })},
		{"a voter that joins lets a lease pass", &without.afterJoin, givenAtOnce},
		{"each attempt has its own number", &without.newNumber, among(func(*conditions) {})},
		{"who takes a lead names the renewal that ran out", &without.expected, takenAfterARenewal},
		{"a shortened lease waits out the earlier grant", &without.extra, takenDuringALongerGrant},
		{"only eligible nodes are granted a lead", &without.eligible, among(extended)},
		{"an unfinished fence is inherited", &without.backlog, among(extended)},
		{"a delayed write does not undo a later one", &without.version, undoneByADelayedWrite},
		{"gossip alone does not displace a group", &without.evidence, wrongAfterATotalLoss},
		{"a new group waits out leases that it learns of later", &without.foreign, wrongAfterATotalLoss},
		{"promises are on disk before anybody hears of them", &withoutDiskFirst, among(func(*conditions) {})},
		{"clocks go on while a machine is stopped", new(bool), among(func(c *conditions) { c.clocksStop = true })},
	} {
		t.Run(tt.name, func(t *testing.T) {
			*tt.rule = true
			defer func() { *tt.rule = false }()
			if wrong := tt.wrong(t); wrong == "" {
				t.Error("nothing goes wrong without it")
			} else {
				t.Log(wrong)
			}
		})
	}
	for _, wrong := range []string{givenAtOnce(t), takenAfterARenewal(t), takenDuringALongerGrant(t), undoneByADelayedWrite(t)} {
		if wrong != "" {
			t.Errorf("with all rules %s", wrong)
		}
	}
}

// wrongAmongFaults plays one hour after the other until two hold a lead or a voter's promises are broken.
func wrongAmongFaults(c conditions) string {
	for seed := range uint64(50) {
		w := newWorld(c, seed)
		for w.now < time.Hour {
			w.run(time.Minute)
			if wrong := slices.Concat(w.twice, w.broken, w.breaches); len(wrong) > 0 {
				return fmt.Sprintf("after %d hours and %s", seed, wrong[0])
			}
		}
	}
	return ""
}

// givenAtOnce founds a group with a voter that is a minute old, while somebody may still hold a lead by the word of the group before.
func givenAtOnce(t *testing.T) string {
	v, err := NewVoter(0, 1)
	if err != nil {
		t.Fatal(err)
	}
	founded := time.Minute
	if err := v.Found(founded, Founding{Group: 2, Lease: DefaultLease, Members: []Member{{Name: "n1", ID: v.id}}}); err != nil {
		t.Fatal(err)
	}
	for now := founded; now < founded+DefaultLease; now += TickEvery {
		v.Tick()
		v.Ask(now, time.Unix(1, 0), []Claim{{Lead: "db", Node: "n2", Number: 7, Stamp: 1}})
		if _, err := v.Work(now, func([]byte) error { return nil }); err != nil {
			t.Fatal(err)
		}
		if v.table.Rows["db"].Number != 0 {
			return fmt.Sprintf("a new group gives a lead away after %v", now-founded)
		}
	}
	return ""
}

// takenAfterARenewal has a voter that begins to lead the others miss a renewal that they have agreed on.
func takenAfterARenewal(*testing.T) string {
	var table Table
	for _, c := range []Claim{
		{Lead: "db", Node: "n1", Number: 1, Stamp: 10, Take: true, Next: 5},
		{Lead: "db", Node: "n1", Number: 1, Stamp: 20, Term: 5},
		{Lead: "db", Node: "n2", Number: 2, Stamp: 70, Take: true, SeenTerm: 5, Seen: 10, Next: 6},
	} {
		table.Apply(c)
	}
	if row := table.Rows["db"]; row.Number != 1 {
		return fmt.Sprintf("%s takes a lead that was renewed", row.Node)
	}
	return ""
}

// takenDuringALongerGrant renews a lease of 20 s as one of 1 s. Random faults need hours to show the same.
func takenDuringALongerGrant(*testing.T) string {
	v := empty(0)
	v.table.Apply(Claim{Lead: "db", Node: "n1", Number: 1, Take: true, Next: 5, Terms: Terms{Lease: 20 * time.Second}})
	v.table.Apply(Claim{Lead: "db", Node: "n1", Number: 1, Stamp: int64(time.Second), Terms: Terms{Lease: time.Second}})
	if left := v.left(0, "db", 0); left < 19*time.Second {
		return fmt.Sprintf("the lead is free after %v, with 19s of a grant left", left)
	}
	return ""
}

func undoneByADelayedWrite(*testing.T) string {
	table := Table{Rows: map[string]Row{"db": {Node: "n1", Number: 1, Term: 5}}}
	add := &Write{Op: SetEligible, After: 1, Eligible: []string{"n1", "n2"}}
	for _, w := range []*Write{add, {Op: SetEligible, After: 2, Eligible: []string{"n1"}}, add} {
		table.Write(Claim{Lead: "db", Term: 5, Write: w})
	}
	if set := table.Records["db"].Eligible; len(set) != 1 {
		return fmt.Sprintf("%v are eligible after n2 was removed", set)
	}
	return ""
}
