package incident

import (
	"slices"
	"testing"
)

func TestResumedOutageWithAbbreviatedNamesKeepsItsMembers(t *testing.T) {
	silent := Member{Lost: true, Silent: true}
	lost := slices.Concat(series("a-long-host-name-", 40, 40, 0, 0, silent), series("w", 1, 1, 300, 0, silent))
	members := slices.Concat(lost, series("n", 50, 1, 0, 0, Member{}))
	for i := range members {
		members[i].Lost = i < len(lost)
	}
	sizes := func(all []Incident) (sizes []int) {
		for _, i := range all {
			sizes = append(sizes, len(i.Lost))
		}
		return sizes
	}
	var saved []Brief
	for _, i := range new(Outages).Update(members) {
		saved = append(saved, i.Brief())
	}
	if len(saved) != 2 || len(saved[0].Lost.Names) == saved[0].Lost.Size {
		t.Fatalf("the saved outages are %+v", saved)
	}

	for i := range lost { // a restarted node learns of all at once
		members[i].Since = lost[0].Since
	}
	var restarted Outages
	restarted.Resume(saved, sorted(burst(lost).names()))
	if got := sizes(restarted.Update(members)); !slices.Equal(got, []int{40, 1}) {
		t.Errorf("the outages have %v members, want 40 and 1", got)
	}
}
