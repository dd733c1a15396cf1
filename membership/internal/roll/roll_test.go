package roll

import (
	"cmp"
	"encoding/hex"
	"flag"
	"math/rand/v2"
	"slices"
	"testing"
)

var gossipNodes = flag.Int("roll.nodes", 1000, "the size of the cluster in TestMarksReachEveryNode")

func randomRoster(rng *rand.Rand, size int) (roster []Process) {
	for range size {
		roster = append(roster, Process{rng.Uint64(), rng.Uint32()})
	}
	return sorted(roster)
}

func sorted(roster []Process) []Process {
	slices.SortFunc(roster, func(a, b Process) int { return cmp.Compare(a.Hash, b.Hash) })
	return roster
}

// Other releases read these bytes.
func TestPageFormat(t *testing.T) {
	s := NewSheet(0x81, []Process{{1, 7}, {2, 7}, {3, 7}, {1 << 63, 9}})
	for i, m := range []Mark{Silent, Unknown, Present, Stalled} {
		s.Raise(i, m)
	}
	const want = "000000810000026e310289f0e12c0f0299faaa2004"
	if got := hex.EncodeToString(s.Pages("n1", 100)[0]); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestMarksNeverMoveToAnotherProcess(t *testing.T) {
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 0))
		theirs := randomRoster(rng, 2+rng.IntN(2000))
		ours, at := slices.Clone(theirs), rng.IntN(len(theirs))
		switch seed % 4 {
		case 1:
			ours[at].Life++
		case 2:
			ours = slices.Delete(ours, at, at+1)
		case 3:
			ours[at].Hash++
		}
		round, size := Round(rng.Uint32()).Fresh(len(theirs)), 100+rng.IntN(1300)
		from, to, truth := NewSheet(round, theirs), NewSheet(round, ours), map[Process]Mark{}
		for i, p := range theirs {
			truth[p] = Silent + Mark(rng.IntN(3))
			from.Raise(i, truth[p])
		}
		for _, b := range from.Pages("n1", size) {
			page, ok := Parse(b)
			if !ok || len(b) > size {
				t.Fatalf("seed %d: a page of %d bytes for a size of %d; well-formed: %v", seed, len(b), size, ok)
			}
			to.Merge(page, func(int) {})
		}
		for i, p := range ours {
			want := Unknown
			if to.Agreed(i) {
				want = truth[p]
			}
			if to.Mark(i) != want {
				t.Fatalf("seed %d: member %d has mark %d, want %d", seed, i, to.Mark(i), want)
			}
		}
		if hidden := to.Count(Unknown); (hidden == 0) != (seed%4 == 0) || hidden > 2*segmentSize {
			t.Errorf("seed %d: %d marks are hidden", seed, hidden)
		}
	}
}

func TestRoundsWrapAround(t *testing.T) {
	for _, r := range []Round{0, 3, 1<<31 - 13, 1<<32 - 13} {
		next, fresh := r.Next(), r.Fresh(10000)
		if !next.After(r) || !r.Echoes(next) || next.Echoes(r) || !fresh.After(next) || r.Echoes(fresh) {
			t.Errorf("%d is followed by %d or %d", r, next, fresh)
		}
		if !fresh.Fits(10000) || fresh.Fits(100) {
			t.Errorf("%d has the wrong size", fresh)
		}
	}
}

// TestMarksReachEveryNode runs the gossip of one round alone. A third of the nodes is dead, and their predecessors mark
// them after a quarter of the round.
func TestMarksReachEveryNode(t *testing.T) {
	n := *gossipNodes
	for _, loss := range []float64{0, 0.3} {
		rng := rand.New(rand.NewPCG(1, 0))
		roster, sheets, behind := randomRoster(rng, n), make([]*Sheet, n), map[int]int{}
		live := slices.DeleteFunc(rng.Perm(n), func(i int) bool { return i%3 == 1 })
		for _, i := range live {
			sheets[i] = NewSheet(Round(0).Fresh(n), roster)
			sheets[i].Raise(i, Present)
		}
		bytes := 0
		for turn := -Burst; turn < Sends(n); turn++ {
			for _, i := range live {
				if turn == Sends(n)/4 && i%3 == 0 && i+1 < n {
					sheets[i].Raise(i+1, Silent)
				}
				var recipients []int
				if to, lags := behind[i]; lags {
					recipients = append(recipients, to)
					delete(behind, i)
				}
				for len(recipients) < sheets[i].Fanout(turn) {
					recipients = append(recipients, sheets[i].Pick(rng.Uint64(), i, func(int) bool { return true }))
				}
				for _, b := range sheets[i].Pages("n10000", 1350) {
					page, _ := Parse(b)
					for _, to := range recipients {
						bytes += len(b)
						if sheets[to] != nil && rng.Float64() >= loss && sheets[to].Merge(page, func(int) {}) {
							behind[to] = i
						}
					}
				}
			}
		}
		complete, missing := 0, 0
		for _, i := range live {
			missing += sheets[i].Count(Unknown)
			if sheets[i].Count(Unknown) == 0 {
				complete++
			}
		}
		t.Logf("%d nodes, %.0f%% loss: %d of %d sheets are complete; %.2f marks are missing and %d kB sent per node",
			n, 100*loss, complete, len(live), float64(missing)/float64(len(live)), bytes/len(live)/1000)
		if loss == 0 && complete < len(live) || missing > 8*len(live) {
			t.Error("the nodes would have to probe too many members themselves")
		}
	}
}

func FuzzPage(f *testing.F) {
	roster, round := randomRoster(rand.New(rand.NewPCG(1, 0)), 300), Round(0).Fresh(300)
	full := NewSheet(round, roster)
	for i := range roster {
		full.Raise(i, Mark(i%4))
	}
	page := full.Pages("n1", 1200)[0]
	for _, size := range []int{0, 6, 8, 9, 12, 20, len(page)} {
		f.Add(page[:size])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		page, ok := Parse(b)
		if !ok {
			return
		}
		s, present := NewSheet(round, roster), 0
		s.Merge(page, func(int) { present++ })
		s.Merge(page, func(int) { t.Error("a repeated page brought news") })
		if s.Count(Present) != present {
			t.Errorf("%d are present, and %d were reported", s.Count(Present), present)
		}
	})
}

func TestCodeKeepsAnyMarks(t *testing.T) {
	for seed := range uint64(3000) {
		rng := rand.New(rand.NewPCG(seed, 0))
		marks, common, rarity := make([]Mark, rng.IntN(400)), Mark(seed%4), 1<<rng.IntN(10)
		for i := range marks {
			marks[i] = common
			if rng.IntN(rarity) == 0 {
				marks[i] = Mark(rng.IntN(4))
			}
		}
		code, got := encode(nil, marks), make([]Mark, len(marks))
		decode(got, code)
		if !slices.Equal(got, marks) {
			t.Fatalf("seed %d: %x decodes to %v, want %v", seed, code, got, marks)
		}
		if rarity >= 64 && len(code) > 8+len(marks)/12 {
			t.Errorf("seed %d: %d nearly uniform marks take %d bytes", seed, len(marks), len(code))
		}
	}
}
