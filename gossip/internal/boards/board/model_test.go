package board

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// drawBoard returns a board such as the others of one test may merge with it.
func drawBoard(t *rapid.T, name string) Board {
	b := Board{Run: rapid.Uint64Range(1, 3).Draw(t, name+" run")}
	for number := range uint8(6) {
		if version := rapid.Uint32Range(0, 4).Draw(t, name+" version"); version > 0 {
			s := Slot{Number: number, Version: version, Kind: rapid.Uint8Range(0, 2).Draw(t, name+" kind")}
			if s.Kind > 0 {
				s.Body = []byte(rapid.SampledFrom([]string{"a", "b", "bc"}).Draw(t, name+" body"))
			}
			b.Slots = append(b.Slots, s)
		}
	}
	return b
}

// naive is Merge as one would write it down first.
func naive(a, b Board) Board {
	if a.Run != b.Run {
		return map[bool]Board{true: a, false: b}[a.Run > b.Run]
	}
	newest := make(map[uint8]Slot)
	for _, s := range append(slices.Clone(a.Slots), b.Slots...) {
		was, known := newest[s.Number]
		if !known || fmt.Sprintf("%09d %d %s", s.Version, s.Kind, s.Body) > fmt.Sprintf("%09d %d %s", was.Version, was.Kind, was.Body) {
			newest[s.Number] = s
		}
	}
	merged := Board{Run: a.Run}
	for _, number := range slices.Sorted(maps.Keys(newest)) {
		merged.Slots = append(merged.Slots, newest[number])
	}
	return merged
}

func TestMergeDependsOnNoOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a, b, c := drawBoard(t, "a"), drawBoard(t, "b"), drawBoard(t, "c")
		merge := func(x, y Board) Board { merged, _ := Merge(x, y); return merged }
		ab, fresh := Merge(a, b)
		for what, pair := range map[string][2]Board{
			"the naive twin":  {ab, naive(a, b)},
			"the other order": {ab, merge(b, a)},
			"once more":       {ab, merge(ab, b)},
			"another pair":    {merge(ab, c), merge(a, merge(b, c))},
			"news alone":      {ab, merge(a, Board{Run: b.Run, Slots: fresh})},
		} {
			if diff := cmp.Diff(pair[0], pair[1]); diff != "" {
				t.Fatalf("%s: %s", what, diff)
			}
			if pair[0].Sum("n") != pair[1].Sum("n") {
				t.Fatalf("%s: equal boards have different sums", what)
			}
		}
	})
}

// modelNode is a node of the model: what it tells of itself, and what it knows of others.
type modelNode struct {
	name  string
	own   *Writer
	store *Store
	now   func() time.Time
}

func (n *modelNode) board(owner string) Board {
	if owner == n.name {
		return n.own.Board()
	}
	return n.store.Board(owner)
}

func (n *modelNode) take(owner string, b Board) {
	switch {
	case b.Run == 0:
	case owner == n.name:
		n.own.Hear(b, n.now())
	default:
		n.store.Take(Member{Name: owner, Up: true}, b, n.now())
	}
}

// Nodes restart, some with a clock that was set back, machines are set back to snapshots, and what is told gets lost: in the end all have what each has
// written last.
func TestViewsAgreeInTheEnd(t *testing.T) {
	const nodes, steps = 5, 300
	runs, restarts, snapshots := 300, 0, 0
	if testing.Short() {
		runs = 30
	}
	for seed := range runs {
		r := rand.New(rand.NewPCG(uint64(seed), 1))
		clock := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
		all, saved := make([]*modelNode, nodes), make(map[int]modelNode)
		start := func(i int, off time.Duration) {
			name := fmt.Sprint("n", i)
			all[i] = &modelNode{name, NewWriter(r.Uint32() | 1), NewStore(name, 1<<20), func() time.Time { return clock.Add(off) }}
		}
		for i := range all {
			start(i, 0)
		}
		for range steps {
			clock = clock.Add(time.Duration(r.IntN(3000)) * time.Millisecond)
			i := r.IntN(nodes)
			n := all[i]
			switch k := r.IntN(20); {
			case k < 8:
				if key := fmt.Sprint(r.IntN(4)); r.IntN(4) == 0 {
					n.own.Clear(key, n.now())
				} else if err := n.own.Post(key, 2, fmt.Append(nil, r.IntN(3)), n.now()); err != nil {
					t.Fatal(err)
				}
			case k == 8:
				start(i, -time.Duration(r.IntN(3)*100)*time.Second)
				restarts++
			case k == 9:
				saved[i] = modelNode{n.name, copyOf(n.own), copyStore(n.store), n.now}
			case k == 10 && saved[i].own != nil:
				all[i] = &modelNode{n.name, copyOf(saved[i].own), copyStore(saved[i].store), n.now}
				snapshots++
			default:
				m, owner := all[r.IntN(nodes)], fmt.Sprint("n", r.IntN(nodes))
				m.take(owner, n.board(owner))
			}
			if news, _ := n.own.Write(n.now()); len(news.Slots) > 0 {
				for range 3 {
					all[r.IntN(nodes)].take(n.name, news)
				}
			}
		}
		for range 20 { // quiet: exchanges alone
			clock = clock.Add(maxRenewal)
			for _, a := range all {
				a.own.Write(a.now())
				for _, b := range all {
					for _, owner := range all {
						a.take(owner.name, b.board(owner.name))
					}
				}
			}
		}
		for _, a := range all {
			for _, owner := range all {
				if diff := cmp.Diff(owner.own.Board(), a.board(owner.name)); diff != "" {
					t.Fatalf("seed %d: %s has of %s (- what it wrote, + what is known):\n%s", seed, a.name, owner.name, diff)
				}
			}
		}
	}
	if restarts == 0 || snapshots == 0 {
		t.Errorf("%d restarts and %d snapshots", restarts, snapshots)
	}
}

func copyOf(w *Writer) *Writer {
	c := *w
	c.keys, c.waiting = maps.Clone(w.keys), maps.Clone(w.waiting)
	return &c
}

func copyStore(s *Store) *Store {
	c := *s
	c.boards = maps.Clone(s.boards)
	return &c
}
