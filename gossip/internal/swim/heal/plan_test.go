package heal

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"pgregory.net/rapid"

	"heartbeat/simulator/testtier"
)

func testPlan(seed uint64) *plan { return newPlan(time.Second, rand.New(rand.NewPCG(seed, 7))) }

func failedMembers(names ...string) (list []Target) {
	for _, n := range names {
		list = append(list, Target{Name: n})
	}
	return list
}

// However many nodes there are, together they make about one attempt in an
// interval, and nearly none while nobody is failed.
func TestRateIsTheClusters(t *testing.T) {
	const intervals = 4000
	for _, nodes := range []int{1, 3, 50, 400} {
		for _, failed := range [][]Target{failedMembers("a"), failedMembers("a", "b", "c"), nil} {
			t.Run(fmt.Sprintf("nodes=%d/failed=%d", nodes, len(failed)), func(t *testing.T) {
				attempts := 0
				for node := range nodes {
					p := testPlan(uint64(node))
					atOnce := span(nodes, len(failed) > 0)
					for range intervals / atOnce {
						if !p.turn(nodes, atOnce) {
							continue
						}
						if _, ok := p.pick(time.Time{}, situation{held: nodes, failed: failed, seeds: []string{"s"}}); ok {
							attempts++
						}
					}
				}
				want := float64(intervals)
				if len(failed) == 0 {
					want /= idleShare
				}
				if got := float64(attempts); got < 0.6*want || got > 1.4*want {
					t.Errorf("%v attempts in %d intervals, want about %v", got, intervals, want)
				}
			})
		}
	}
}

func TestPauseIsJitteredAroundTheInterval(t *testing.T) {
	p := testPlan(1)
	var sum time.Duration
	for range 1000 {
		pause := p.pause()
		if pause < p.every/2 || pause >= p.every*3/2 {
			t.Fatalf("a pause of %v", pause)
		}
		sum += pause
	}
	if mean := sum / 1000; mean < 9*p.every/10 || mean > 11*p.every/10 {
		t.Errorf("%v in the mean, want about %v", mean, p.every)
	}
}

// Members fail and come back as they like: who stays failed is tried again
// within as many attempts at members as there are failed ones, and so is each seed sooner or later.
func TestNobodyIsStarved(t *testing.T) {
	testtier.System(t)
	rapid.Check(t, func(t *rapid.T) {
		p := testPlan(rapid.Uint64().Draw(t, "seed"))
		seeds := []string{"s1", "s2"}
		failed := map[string]bool{"stays": true}
		waited, most, turns := 0, 1, 0
		seen := map[string]int{}
		for range rapid.IntRange(200, 600).Draw(t, "attempts") {
			if name := fmt.Sprintf("m%d", rapid.IntRange(0, 30).Draw(t, "flaps")); failed[name] {
				delete(failed, name)
			} else {
				failed[name] = true
			}
			var list []Target
			for i := range 31 {
				if name := fmt.Sprintf("m%d", i); failed[name] {
					list = append(list, Target{Name: name})
				}
			}
			list = append(list, Target{Name: "stays"})
			most = max(most, len(list))
			got, ok := p.pick(time.Time{}, situation{failed: list, seeds: seeds})
			if !ok {
				t.Fatal("nobody was picked though members are failed")
			}
			if got.seed != "" {
				seen[got.seed]++
				continue
			}
			if !failed[got.Name] {
				t.Fatalf("%q is not failed", got.Name)
			}
			turns++
			if waited++; got.Name == "stays" {
				waited = 0
			}
			// A newcomer counts as tried as often as the least, so each flap may add one to the wait.
			if waited > 2*32 {
				t.Fatalf("waited for %d attempts at members, of whom there were %d at most", waited, most)
			}
			if len(p.tried) > len(list) {
				t.Fatalf("%d members are remembered, %d are failed", len(p.tried), len(list))
			}
		}
		if turns > 150 && (seen["s1"] == 0 || seen["s2"] == 0) {
			t.Errorf("seeds were tried %v times in %d attempts", seen, turns)
		}
	})
}

// With the same failed members all the time the turns are exact.
func TestMembersTakeTurns(t *testing.T) {
	p := testPlan(3)
	failed := failedMembers("a", "b", "c", "d", "e")
	streams := map[string]int{}
	for turn := range 2 * streamShare {
		seen := map[string]bool{}
		for range failed {
			got, ok := p.pick(time.Time{}, situation{failed: failed})
			if !ok || seen[got.Name] {
				t.Fatalf("turn %d: %q again after %v", turn, got.Name, seen)
			}
			seen[got.Name] = true
			if got.stream {
				streams[got.Name]++
			}
		}
	}
	for _, m := range failed {
		if streams[m.Name] != 2 {
			t.Errorf("%s was asked by a stream %d times in %d, want 2", m.Name, streams[m.Name], 2*streamShare)
		}
	}
}

func TestSeedsThatHaveNothingToTellAreLeftAlone(t *testing.T) {
	p := testPlan(4)
	now := time.Unix(0, 0)
	s := situation{held: 10, failed: failedMembers("a"), seeds: []string{"vip"}}
	p.leaveAlone(now, "vip", s.held)
	count := func(at time.Time) (n int) {
		for range 100 {
			if got, _ := p.pick(at, s); got.seed != "" {
				n++
			}
		}
		return n
	}
	rest := idleShare * 10 * p.every
	if n := count(now.Add(rest - 1)); n > 0 {
		t.Errorf("asked %d times while it should be left alone", n)
	}
	if n := count(now.Add(rest)); n == 0 {
		t.Error("never asked again")
	}
	p.every = 24 * time.Hour
	p.leaveAlone(now, "vip", 1<<30)
	if n := count(now.Add(300 * p.every)); n > 0 {
		t.Errorf("asked %d times within 300 long intervals", n)
	}
	p.every = rest / idleShare / 10
	p.leaveAlone(now, "vip", s.held)
	for i := range 1000 { // other seeds push out what is over
		p.leaveAlone(now.Add(time.Duration(i)*rest*2), fmt.Sprint(i), 10)
	}
	if len(p.mute) > 2 {
		t.Errorf("%d seeds are remembered", len(p.mute))
	}
}

func TestBurstsAreRareAndBounded(t *testing.T) {
	p := testPlan(5)
	now, bursts := time.Unix(0, 0), 0
	for range 600 { // ten minutes in which somebody is reached each second
		if p.reached(now) {
			bursts++
		}
		now = now.Add(time.Second)
	}
	if bursts != 600/burstRest {
		t.Errorf("%d bursts in 10 minutes, want %d", bursts, 600/burstRest)
	}
	seen := map[string]int{}
	for _, batch := range p.batches(failedMembers("a", "b", "c", "d", "e", "f")) {
		if len(batch) > burstWidth {
			t.Errorf("%d at a time", len(batch))
		}
		for _, m := range batch {
			seen[m.Name]++
		}
	}
	if len(seen) != 6 || seen["a"] != 1 {
		t.Errorf("tried %v, want each once", seen)
	}
}

func TestSignsConcern(t *testing.T) {
	at := func(s int) time.Time { return time.Unix(1000+int64(s), 0) }
	s := signs{disputed: map[string]bool{"d": true}, from: at(0), to: at(5)}
	for _, c := range []struct {
		name  string
		signs signs
		m     Target
		want  bool
	}{
		{"held alive by others", s, Target{Name: "d", Since: at(-9999)}, true},
		{"failed with those that came back", s, Target{Name: "x", Since: at(3)}, true},
		{"shortly before", s, Target{Name: "x", Since: at(-10)}, true},
		{"shortly after", s, Target{Name: "x", Since: at(15)}, true},
		{"long before", s, Target{Name: "x", Since: at(-11)}, false},
		{"long after", s, Target{Name: "x", Since: at(16)}, false},
		{"nobody came back", signs{}, Target{Name: "x"}, false},
	} {
		if got := c.signs.concern(c.m, 10*time.Second); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

// Where somebody answers who cannot be a member nobody is asked again soon, and later ever more rarely; the others are not kept waiting for it.
func TestStrangersAreLeftAlone(t *testing.T) {
	p := testPlan(6)
	now := time.Unix(0, 0)
	s := situation{held: 10, failed: failedMembers("a", "b")}
	s.failed[0].Addr, s.failed[1].Addr = netip.MustParseAddrPort("10.0.0.1:1"), netip.MustParseAddrPort("10.0.0.2:1")
	first := idleShare * 10 * p.every
	for times := range longestShun + 3 {
		if isNew := p.shun(now, s.failed[0].Addr, s.held); isNew != (times == 0) {
			t.Errorf("after %d times: new %v", times, isNew)
		}
		rest := first << min(times, longestShun)
		for range 100 {
			if got, _ := p.pick(now.Add(rest-1), s); got.Name != "b" {
				t.Fatalf("after %d times: %q is asked within %v", times+1, got.Name, rest)
			}
		}
		now = now.Add(rest)
		asked := map[string]int{}
		for range 100 {
			got, _ := p.pick(now, s)
			asked[got.Name]++
		}
		if asked["a"] < 49 || asked["b"] < 49 {
			t.Errorf("after %v: asked %v", rest, asked)
		}
	}
	if p.shun(now.Add(100*first<<longestShun), s.failed[1].Addr, 10); len(p.shunned) != 1 {
		t.Errorf("%d strangers are remembered", len(p.shunned))
	}
}
