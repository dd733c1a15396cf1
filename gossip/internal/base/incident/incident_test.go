package incident

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"
)

var groupSeeds = flag.Uint64("group-seeds", 40, "how many seeds TestRandomGroups runs")

// fleet has members in three subnets, in turns.
func fleet(size int) (members []Member) {
	for i := range size {
		addr := netip.AddrFrom4([4]byte{10, 77, byte(i % 3), byte(2 + i/3)})
		members = append(members, Member{Name: fmt.Sprint("n", i), Addr: addr})
	}
	return members
}

// network says whether packets from one member to another are lost.
type network func(from, to int) bool

func (drops network) reach(from, to string) Reach {
	var a, b int
	_, _ = fmt.Sscanf(from+" "+to, "n%d n%d", &a, &b)
	switch out, in := drops(a, b), drops(b, a); {
	case out && in:
		return CutBoth
	case out:
		return CutOut
	case in:
		return CutIn
	}
	return Open
}

// inquire runs at most that many rounds. Each member has met ten links by chance.
func inquire(size, rounds int, rng *rand.Rand, drops network) (cuts Cuts, tests int) {
	var names []string
	for _, m := range fleet(size) {
		names = append(names, m.Name)
	}
	q := NewInquiry(names)
	for i, name := range names {
		var hints []string
		for _, j := range rng.Perm(size)[:10] {
			if drops(i, j) || drops(j, i) {
				hints = append(hints, names[j])
			}
		}
		q.Hint(name, append(hints, names[rng.IntN(size)], "stranger")) // one is outdated
	}
	for range rounds {
		for from, peers := range q.Next() {
			for _, to := range peers {
				q.Record(from, to, drops.reach(from, to))
				tests++
			}
		}
	}
	return q.Conclude(names), tests
}

func TestZonesApart(t *testing.T) {
	apart := func(a, b int) bool { return a%3*(b%3) == 2 }
	cuts, tests := inquire(99, 3, rand.New(rand.NewPCG(1, 1)), apart)
	const want = "10.77.1.0/24 (33 members) and 10.77.2.0/24 (33) cannot reach each other; 10.77.0.0/24 (33) reaches both ("
	got := Headline(Explain(fleet(99), cuts))
	if !strings.HasPrefix(got, want) || !strings.HasSuffix(got, " of 1089 links measured)") || tests > 6*99 {
		t.Errorf("after %d tests: %s", tests, got)
	}
}

func TestRingHasNoGroups(t *testing.T) {
	far := func(a, b int) bool { return (a-b+30)%30 > 8 && (b-a+30)%30 > 8 }
	cuts, _ := inquire(30, 10, rand.New(rand.NewPCG(1, 1)), far)
	if got := Headline(Explain(fleet(30), cuts)); !strings.HasPrefix(got, "still unknown: the groups behind") {
		t.Error(got)
	}
}

// Two faults may overlap in any way. No working link is ever called cut, and a complete inquiry explains every cut one.
func TestRandomGroups(t *testing.T) {
	for seed := range *groupSeeds {
		rng := rand.New(rand.NewPCG(seed, 0))
		size := 10 + rng.IntN(1+rng.IntN(291))
		var faults []network
		for range 1 + rng.IntN(2) {
			place, both := rng.Perm(size), rng.IntN(2) == 0
			x := 1 + rng.IntN(2)*rng.IntN(size/3)
			drops := func(a, b int) bool { return place[a] < x && place[b] >= size*2/3 }
			faults = append(faults, func(a, b int) bool { return drops(a, b) || both && drops(b, a) })
		}
		drops := network(func(a, b int) bool { return slices.ContainsFunc(faults, func(f network) bool { return f(a, b) }) })
		rounds := []int{2, 3, 10, 10}[seed%4]
		cuts, _ := inquire(size, rounds, rng, drops)
		members, missed := fleet(size), 0
		for _, cut := range cuts.Found {
			for _, from := range cut.From {
				if slices.ContainsFunc(cut.To, func(to string) bool { return kinds[drops.reach(from, to)] != cut.Kind }) {
					t.Fatalf("seed %d: %s is not in %+v", seed, from, cut)
				}
			}
		}
		for i, a := range members {
			for j, b := range members {
				explains := func(cut Incident) bool { return cut.Separates(a.Name, b.Name) || cut.Separates(b.Name, a.Name) }
				if drops(i, j) && !slices.ContainsFunc(cuts.Found, explains) {
					missed++
				}
			}
		}
		if missed > 0 && (rounds == 10 || cuts.Unexplained == 0) {
			t.Errorf("seed %d: %d cut links are missing in %q", seed, missed, Headline(Explain(members, cuts)))
		}
	}
}

func TestFailures(t *testing.T) {
	const failed = " have failed or are unreachable"
	for want, edit := range map[string]func(int, *Member){
		"": func(i int, m *Member) { m.Doubted = i == 1 },
		"all 33 members in 10.77.2.0/24" + failed: func(i int, m *Member) { m.Lost = i%3 == 2 },
		"all 33 members with zone=c" + failed + ". Also, n4 has failed or is unreachable": func(i int, m *Member) {
			m.Lost, m.Tags = i%3 == 2 || i == 4, map[string]string{"zone": "abc"[i%3:][:1]}
		},
		"32 members" + failed + ": n2, n8, n11, n14, ...; still unknown: who reaches n5": func(i int, m *Member) {
			m.Lost, m.Doubted = i%3 == 2 && i != 5, i == 5
		},
		"2 members" + failed + ": n9, n10. Also, n90 has failed or is unreachable": func(i int, m *Member) {
			m.Lost, m.Since = i == 9 || i == 10 || i == 90, time.Unix(int64(i), 0)
		},
	} {
		members := fleet(99)
		for i := range members {
			edit(i, &members[i])
		}
		if got := Headline(Explain(members, Cuts{})); got != want {
			t.Errorf("got  %q\nwant %q", got, want)
		}
	}
}
