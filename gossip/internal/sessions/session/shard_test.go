package session

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func newTable(name string) *Table {
	return NewTable(name, Limits{Sessions: 100, Pending: 100}, time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
}

func whole(t *Table, page int) Copy {
	var d Delta
	t.delta(&d, page, 0)
	return d.Copy
}

func describe(c Copy) string {
	var lines []string
	for _, s := range c.Sessions {
		lines = append(lines, fmt.Sprintf("%+v", s))
	}
	for _, r := range c.Ended {
		lines = append(lines, fmt.Sprintf("%+v", r))
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// A replica whose deltas and confirmations get lost, and a store that is rewritten now and then, end up with the shard.
func TestDeltasAddUpToTheShard(t *testing.T) {
	var ids []string
	for i := 0; len(ids) < 6; i++ {
		if id := fmt.Sprint("u", i); PageOf(id) == 7 {
			ids = append(ids, id)
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		table := newTable("n1")
		copies, now := NewCopies("n1", table, 0), table.base
		copies.MarkSaved()
		table.Again(7)
		var replica Copy
		var confirmed uint64
		var disk [][]byte
		id := rapid.SampledFrom(ids)
		t.Repeat(map[string]func(*rapid.T){
			"open": func(t *rapid.T) {
				note := rapid.SampledFrom([]string{"", "a\tb"}).Draw(t, "note")
				table.Open(now, Session{ID: id.Draw(t, "id"), TTL: 3 * time.Second, Note: note}, 0, nil)
			},
			"close":   func(t *rapid.T) { table.Close(id.Draw(t, "id"), Closed) },
			"discard": func(t *rapid.T) { table.Discard([]string{id.Draw(t, "id")}, false) },
			"wait": func(*rapid.T) {
				now = now.Add(time.Second)
				table.Expire(now)
			},
			"replicate": func(t *rapid.T) {
				var r record
				var e encoder
				table.delta(&r.Delta, 7, confirmed)
				e.put(&r)
				l, err := DecodeLetter((&Letter{Deltas: e.buf}).Encode())
				if err == nil {
					err = eachRecord(l.Deltas, func(r *record) { replica = replica.apply(&r.Delta) })
				}
				if err != nil {
					t.Fatal(err)
				}
				if describe(replica) != describe(whole(table, 7)) {
					t.Fatalf("the replica has\n%s\nwant\n%s", describe(replica), describe(whole(table, 7)))
				}
				if rapid.Bool().Draw(t, "confirmed") {
					confirmed = replica.Version
				}
			},
			"commit": func(t *rapid.T) {
				if rapid.IntRange(0, 5).Draw(t, "rewrite") == 5 {
					disk = copies.Snapshot().Chunks()
				} else {
					disk = append(disk, copies.Changes().Chunks()...)
				}
				replay := NewReplay()
				for _, chunk := range disk {
					if err := replay.Read(chunk); err != nil {
						t.Fatal(err)
					}
				}
				if got, want := describe(replay.own[7]), describe(whole(table, 7)); got != want {
					t.Fatalf("the store has\n%s\nwant\n%s", got, want)
				}
			},
		})
	})
}

// Agents of earlier releases rank every member for every group, and all nodes must agree.
func TestIncrementalPlacementEqualsAFullRanking(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		keepers := &Placement{}
		for range 4 {
			up := rapid.SliceOfNDistinct(rapid.StringMatching("n[0-9]"), 0, 10, rapid.ID).Draw(t, "up")
			keepers = keepers.With(slices.Clone(up), nil)
			for page := 0; page < Pages; page += 401 {
				salt := uint64(groupOf(page)) + 1
				want := slices.DeleteFunc(slices.Clone(up), func(name string) bool { return name == "n1" })
				slices.SortFunc(want, func(a, b string) int { return int(hash(a, salt)>>33) - int(hash(b, salt)>>33) })
				if got := keepers.Of(page, "n1"); !slices.Equal(got, want[:min(2, len(want))]) {
					t.Fatalf("page %d is at %v, and the ranking is %v", page, got, want)
				}
			}
		}
	})
}

func TestOneIDCannotOutgrowAMessage(t *testing.T) {
	table := newTable("n1")
	table.limits.Pending = 10000
	for epoch := range uint64(1000) {
		s := Session{ID: "a", Epoch: epoch + 1, TTL: time.Second, Note: strings.Repeat("x", MaxNote)}
		table.Enqueue(table.base, Release{Session: s, Owner: "n1", At: epoch})
	}
	page := whole(table, PageOf("a"))
	if _, err := DecodeLetter((&Letter{Copies: []Copy{page}}).Encode()); err != nil {
		t.Error(err)
	}
	if kept := table.Backlog(); kept < 200 || table.QueueStats().Overflowed != uint64(1000-kept) || page.Ended[kept-1].At != 999 {
		t.Errorf("%d releases are kept, with %+v", kept, table.QueueStats())
	}
}
