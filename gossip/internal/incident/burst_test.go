package incident

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"
)

// series returns members of one subnet that fail in batches, from the second start on, with every seconds in between.
func series(prefix string, n, batch, start, every int, like Member) (members []Member) {
	for i := range n {
		m := like
		m.Name = fmt.Sprint(prefix, i+1)
		m.Addr = netip.AddrFrom4([4]byte{10, 0, 2, byte(i)})
		m.Lost = true
		m.Since = time.Unix(int64(start+i/batch*every), 0)
		members = append(members, m)
	}
	return members
}

func TestOldFailures(t *testing.T) {
	crashed, silent, late := Member{}, Member{Silent: true}, Member{Silent: true, Late: true}
	old := series("w", 60, 1, 0, 25, crashed)
	const sixty = "60 members have failed or become unreachable at different times, most recently w60"
	const latestAlone = "w60 has failed or is unreachable. Also, " +
		"59 members have failed or become unreachable at different times, most recently w59"
	replaced := series("w", 7, 1, 0, 3, crashed)
	for i := range replaced {
		replaced[i].FirstSeen = replaced[i].Since.Add(-time.Second)
	}
	for name, c := range map[string]struct {
		lost []Member
		want string
	}{
		"25 s apart":         {old, sixty},
		"3 s apart":          {series("w", 60, 1, 0, 3, crashed), sixty},
		"hours apart":        {series("w", 60, 1, 0, 3600, silent), latestAlone},
		"seen by a minority": {series("w", 60, 1, 0, 25, late), latestAlone},
		"in batches":         {series("w", 60, 6, 0, 60, crashed), "60 members have failed or become unreachable at different times, most recently w55"},
		"replaced quickly":   {replaced, "7 members have failed or become unreachable at different times, most recently w7"},
		"then their subnet is cut off": {slices.Concat(old, series("c", 4, 1, 1495, 1, silent)),
			"all 4 members in 10.0.2.0/24 have failed or are unreachable. Also, " + sixty},
		"a cut in between": {slices.Concat(old, series("c", 2, 1, 503, 1, silent)),
			"2 members have failed or are unreachable: c1, c2. Also, " + sixty},
		"one host is cut off in between": {slices.Concat(old, series("c", 1, 1, 503, 0, silent)),
			"c1 has failed or is unreachable. Also, " + sixty},
		"then one host is cut off": {slices.Concat(old, series("c", 1, 1, 1500, 0, silent)),
			"c1 has failed or is unreachable. Also, " + sixty},
		"then this side slowly notices a cut": {slices.Concat(old, series("c", 9, 1, 1500, 8, late)),
			"this side (5 of 14: n1, n2, n3, n4, n5) is cut off, unless the other 9 members have all failed. Also, " + sixty},
	} {
		members := slices.Clone(c.lost)
		for i := range 5 {
			members = append(members, Member{Name: fmt.Sprint("n", i+1)})
		}
		if got := Headline(Explain(members, Conclusion{})); got != c.want {
			t.Errorf("%s:\ngot  %q\nwant %q", name, got, c.want)
		}
	}
}
