package oracle

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"heartbeat/membership"
)

func TestFaultsOverlapUntilTheySettle(t *testing.T) {
	j := judge(t, `cluster: {nodes: 4}
duration: 100s
timeline:
  - {at: 1s, for: 10s, pause: n1}
  - {at: 12s, kill: n4}
`, time.Minute)
	for _, o := range []Observation{
		{At: 7 * time.Second, Observer: 1, Subject: 0, Kind: membership.ChangeFailed},
		{At: 13 * time.Second, Observer: 1, Subject: 0, Kind: membership.ChangeJoined},
		{At: 15 * time.Second, Observer: 1, Subject: 3, Kind: membership.ChangeFailed},
		{At: 90 * time.Second, Observer: 2, Subject: 0, Kind: membership.ChangeFailed}, // long after both
	} {
		if err := j.Observe(o); err != nil {
			t.Fatal(err)
		}
	}
	got, err := j.Finish()
	if err != nil {
		t.Fatal(err)
	}
	once := func(n Number) Delays { return Delays{Count: 1, Median: n, Max: n} }
	want := []FaultResult{
		{Step: NoFault, Occurrences: 1, Lasted: 100, Bystanders: Side{Observers: "..x", Subjects: "x", FailedNodes: "x",
			Verdicts: 1, Running: 1, False: 1, Needless: 1, Failed: once(90), FailedIn: 1, FailedFor: Spells{once(10), 1}, Stuck: 1}},
		{Step: 0, Occurrences: 1, Lasted: 10, Repaired: true, Watched: 89, Overlaps: []int{1},
			Reverse: Side{Observers: "x", Subjects: ".xxx", Listed: 3},
			Victims: Side{Verdicts: 1, Running: 1, False: 1, Needless: 1, Failed: once(6), FailedIn: 1, FailedFor: Spells{once(6), 0},
				Back: once(2), Listed: 2, Spared: 2, Observers: ".xxx", Subjects: "x", FailedNodes: "x"}},
		{Step: 1, Occurrences: 1, Lasted: 88, Overlaps: []int{0},
			Victims: Side{Verdicts: 1, Failed: once(3), FailedIn: 1, FailedFor: Spells{once(85), 1}, Listed: 2, Spared: 2,
				Observers: "xxx", Subjects: "...x", FailedNodes: "...x"}},
	}
	if diff := cmp.Diff(want, got.Faults); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
