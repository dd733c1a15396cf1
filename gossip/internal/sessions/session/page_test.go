package session

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestZonesAddAReplicaOnlyWhereNeeded(t *testing.T) {
	random, placement := rand.New(rand.NewPCG(1, 1)), new(Placement)
	zones := map[string]string{}
	countZones := func(names ...string) int {
		seen := map[string]bool{"": true}
		for _, name := range names {
			seen[zones[name]] = true
		}
		return len(seen) - 1
	}
	for range 60 {
		zones[fmt.Sprint("n", random.IntN(10))] = []string{"", "a", "a", "b", "c"}[random.IntN(5)]
		var up []string
		for _, i := range random.Perm(10)[random.IntN(3):] {
			up = append(up, fmt.Sprint("n", i))
		}
		placement = placement.With(up, zones)
		fresh, hashed := new(Placement).With(slices.Sorted(slices.Values(up)), zones), new(Placement).With(up, nil)
		for page := 0; page < Pages; page += 100 {
			for _, owner := range []string{up[0], "absent"} {
				got, two := placement.Of(page, owner), hashed.Of(page, owner)
				if !slices.Equal(got, fresh.Of(page, owner)) || !slices.Equal(got[:2], two) {
					t.Fatalf("the replicas are %v, on a new node %v, and without zones %v", got, fresh.Of(page, owner), two)
				}
				needed := countZones(up...) > 1 && countZones(owner, two[0], two[1]) == 1
				if needed != (len(got) == 3) || (needed && countZones(append(got, owner)...) != 2) {
					t.Fatalf("%s has the replicas %v among %v", owner, got, zones)
				}
			}
		}
	}
}
