package incident

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"heartbeat/simulator/testtier"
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

// network gives the faults of packets from one member to another.
type network func(from, to int) Fault

func when(affected bool, f Fault) Fault {
	if affected {
		return f
	}
	return 0
}

func number(name string) int {
	i, _ := strconv.Atoi(name[1:])
	return i
}

func (faulty network) run(t Test) Result {
	out, in := faulty(number(t.From), number(t.To)), faulty(number(t.To), number(t.From))&^outbound
	visible := (out | in) & (t.For | evident)
	worst := visible & -visible
	return Result{Test: t, Found: worst, Out: out&worst != 0, In: in&worst != 0, Loss: 0.51, RTT: 300 * time.Millisecond}
}

// inquire runs at most that many rounds. Each member has met some links by chance.
func inquire(size, rounds int, rng *rand.Rand, faulty network) (c Conclusion, all []Test) {
	var names []string
	for _, m := range fleet(size) {
		names = append(names, m.Name)
	}
	q := NewInquiry(names)
	for i, name := range names {
		var hints []string
		for _, j := range rng.Perm(size)[:min(size, 15)] {
			if faulty(i, j)|faulty(j, i)&^outbound != 0 {
				hints = append(hints, names[j])
			}
		}
		q.Hint(name, append(hints, names[rng.IntN(size)], "stranger")) // one is outdated
	}
	for range rounds {
		tests := q.Next()
		if len(tests) == 0 {
			break
		}
		for _, t := range tests {
			q.Record(faulty.run(t))
		}
		all = append(all, tests...)
	}
	return q.Conclude(names), all
}

func TestSentences(t *testing.T) {
	const a, b, c = "10.77.0.0/24 (33", "10.77.1.0/24 (33", "10.77.2.0/24 (33"
	uplink := func(x, y int) bool { return x%3 == 0 != (y%3 == 0) }
	for _, tc := range []struct {
		faulty network
		want   string
	}{
		{func(x, y int) Fault { return when(x%3*(y%3) == 2, Cut) },
			b + " members) and " + c + ") cannot reach each other; " + a + ") reaches both"},
		{func(x, y int) Fault { return when(x%3 != 0 && y%3 == 0, NoUDP) }, "UDP to " + a + " members) is blocked; TCP works"},
		{func(_, y int) Fault { return when(y%3 == 0, NoUDP) }, "UDP to " + a + " members) is blocked; TCP works"},
		{func(_, _ int) Fault { return NoUDP }, "UDP on all tested links is blocked; TCP works"},
		{func(_, y int) Fault { return when(y == 7, NoTCP) }, "TCP to n7 is blocked; UDP works"},
		{func(x, y int) Fault { return when(uplink(x, y), Loss) },
			a + " members) loses about 30% of its packets to and from the others"},
		{func(x, y int) Fault { return when(x%3*(y%3) == 0, Loss) },
			a + " members) loses about 30% of its packets to and from the others"},
		{func(x, y int) Fault { return when(uplink(x, y), Delay) }, "round trips to and from " + a + " members) take about 300ms"},
		{func(x, y int) Fault { return when(x%3 == 1 && y%3 == 2, NoLarge) },
			"large packets from " + b + " members) to " + c + ") are lost; small ones pass"},
	} {
		found, tests := inquire(99, 8, rand.New(rand.NewPCG(1, 1)), tc.faulty)
		got := regexp.MustCompile(` \(\d+ of \d+ links measured\)$`).ReplaceAllString(Headline(Explain(fleet(99), found)), "")
		if got != tc.want || len(tests) > 8*99 {
			t.Errorf("after %d tests: %s\nwant %s", len(tests), got, tc.want)
		}
	}
}

// A test for loss takes dozens of packets, so a pivot that answered everybody would lose packets because of them.
func TestLargeInquirySparesItsPivots(t *testing.T) {
	lossy := func(x, y int) Fault { return when(x%3 == 0 != (y%3 == 0), Loss) }
	found, tests := inquire(1000, 6, rand.New(rand.NewPCG(1, 1)), lossy)
	answers := make(map[string]int)
	for _, test := range tests {
		answers[test.To]++
	}
	most := slices.Max(slices.Collect(maps.Values(answers)))
	if got := Explain(fleet(1000), found); len(got) != 1 || len(got[0].To) != 334 {
		t.Error(Headline(got))
	}
	if most > 100 || len(tests) > 7*1000 {
		t.Errorf("%d tests, and %d of one member", len(tests), most)
	}
}

func TestRingHasNoGroups(t *testing.T) {
	far := func(a, b int) Fault { return when((a-b+30)%30 > 8 && (b-a+30)%30 > 8, Cut) }
	found, _ := inquire(30, 10, rand.New(rand.NewPCG(1, 1)), far)
	if got := Headline(Explain(fleet(30), found)); !strings.HasPrefix(got, "still unknown: the groups behind") {
		t.Error(got)
	}
}

func randomFault(size int, rng *rand.Rand) network {
	place, f := rng.Perm(size), faults[rng.IntN(2)*rng.IntN(len(faults))]
	both, reverse := rng.IntN(2) == 0 || f&(Loss|Delay) != 0, rng.IntN(2) == 0
	few, many := 1+rng.IntN(2)*rng.IntN(size/3), size*2/3
	leads := func(a, b int) bool { return place[a] < few && place[b] >= many }
	return func(a, b int) Fault {
		if reverse {
			a, b = b, a
		}
		return when(leads(a, b) || both && leads(b, a), f)
	}
}

// Two faults may overlap in any way. No working link is called faulty, and no faulty one is left out without a word.
func TestRandomGroups(t *testing.T) {
	testtier.System(t)
	incomplete := uint64(0)
	for seed := range *groupSeeds {
		rng := rand.New(rand.NewPCG(seed, 0))
		size := 10 + rng.IntN(1+rng.IntN(291))
		first, second, two := randomFault(size, rng), randomFault(size, rng), rng.IntN(2) == 0
		faulty := network(func(a, b int) Fault { return first(a, b) | when(two, second(a, b)) })
		rounds := []int{2, 3, 10, 10}[seed%4]
		found, _ := inquire(size, rounds, rng, faulty)
		members, missed, wrong := fleet(size), 0, 0
		for i, a := range members {
			for j, b := range members {
				var named Fault
				for _, one := range found.Found {
					named |= when(one.Separates(a.Name, b.Name) || !one.Directed && one.Separates(b.Name, a.Name), one.Fault)
				}
				truth := faulty(i, j) | faulty(j, i)
				worst := truth & -truth
				if i != j && named&(worst<<1-1)&^faulty(i, j) != 0 {
					wrong++
				}
				if worst&faulty(i, j)&^named != 0 {
					missed++
				}
			}
		}
		headline := Headline(Explain(members, found))
		admitted := strings.Contains(headline, "still unknown")
		if wrong > 0 || missed > 0 && !admitted {
			t.Errorf("seed %d, %d members, %d rounds: %d links are wrong and %d missing in %q", seed, size, rounds, wrong, missed, headline)
		}
		if admitted && rounds == 10 {
			incomplete++
			t.Logf("seed %d, %d members: %s", seed, size, headline)
		}
	}
	if incomplete > *groupSeeds/20 {
		t.Errorf("%d inquiries are incomplete after 10 rounds", incomplete)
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
		"this side (10.77.0.0/24, 33 of 99) is cut off, unless the other 66 members have all failed": func(i int, m *Member) {
			m.Lost = i%3 != 0
		},
		"10.77.2.0/24 (33 members) do not answer; some of them can still send, so packets to those may be lost": func(i int, m *Member) {
			m.Lost, m.Heard = i%3 == 2, i < 12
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
		if got := Headline(Explain(members, Conclusion{})); got != want {
			t.Errorf("got  %q\nwant %q", got, want)
		}
	}
}

func TestSideThatLosesTheOthersInStepsIsOneIncident(t *testing.T) {
	var members []Member
	for i := range 10 {
		members = append(members, Member{Name: fmt.Sprint("n", i), Lost: i >= 2, Since: time.Unix(int64(i/6*100), 0)})
	}
	const want = "this side (2 of 10: n0, n1) is cut off, unless the other 8 members have all failed"
	if got := Headline(Explain(members, Conclusion{})); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
