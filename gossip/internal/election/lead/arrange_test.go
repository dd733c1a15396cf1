package lead

import (
	"testing"
	"time"
)

// When two clusters become one, both may have voters. The established ones go on, and not those that somebody has made on a machine that was still alone.
func TestWhichVotersGoOn(t *testing.T) {
	first := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	cluster, alone := []string{"n1", "n2", "n3", "n4", "n5"}, []string{"n7"}
	founded := func(at time.Time, members []string, known *Voters) *Voters {
		t.Helper()
		a := Arrange(0, Reconfiguration{Names: members[:1], New: true, Lease: DefaultLease, Gone: []string{"n9"}}, members, known, 1)
		for now := time.Duration(0); now < arrangePatience; now += arrangeEvery {
			for _, out := range a.Tick(now, at) {
				if f := out.Letter.Found; f != nil {
					return &Voters{Group: f.Group, Members: f.Members}
				}
				a.Hear(out.To, &Letter{Reply: out.Letter.Ask, Standing: &Standing{ID: 1}})
			}
		}
		_, err := a.Done()
		t.Fatalf("no group was founded: %v", err)
		return nil
	}
	gone := founded(first, cluster, nil)
	gone.Members = []Member{{Name: "n9", ID: 9}}
	for _, tc := range []struct {
		name            string
		goesOn, forgets *Voters
	}{
		{"a cluster's, and later ones of a machine alone", founded(first, cluster, nil), founded(first.AddDate(0, 1, 0), alone, nil)},
		{"a cluster's, and earlier ones of a machine alone", founded(first, cluster, nil), founded(first.AddDate(0, -1, 0), alone, nil)},
		{"those with which a cluster began, and later ones of a machine alone", founded(first, cluster[:1], nil), founded(first.AddDate(0, 1, 0), alone, nil)},
		{"those founded in place of others, by fewer members", founded(first.AddDate(0, 1, 0), alone, gone), gone},
	} {
		if !tc.goesOn.Newer(tc.forgets) || tc.forgets.Newer(tc.goesOn) {
			t.Errorf("%s: groups %d and %d", tc.name, tc.goesOn.Group, tc.forgets.Group)
		}
	}
}
