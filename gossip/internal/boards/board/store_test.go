package board

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

var noon = time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)

// runAt is a run that began then, of a process of that life.
func runAt(at time.Time, life uint32) uint64 { return uint64(at.Unix())<<32 | uint64(life) }

func service(number uint8, version uint32, body string) Slot {
	return Slot{Number: number, Version: version, Kind: 2, Body: []byte(body)}
}

func about(version uint32) Slot { return Slot{Version: version, Kind: 1, Body: []byte("about")} }

// shows is what is shown of a member, old slots in brackets.
func shows(slots []Shown) string {
	var all []string
	for _, s := range slots {
		text := fmt.Sprintf("%d:%s", s.Number, s.Body)
		if s.Old {
			text = "(" + text + ")"
		}
		all = append(all, text)
	}
	return strings.Join(all, " ")
}

// What an earlier run has written is shown until the new one is whole, or for five seconds.
func TestEarlierRunIsShownUntilTheNewOneIsWhole(t *testing.T) {
	for _, whole := range []bool{true, false} {
		s, m := NewStore("self", 1<<20), Member{Name: "n", Up: true, Life: 1}
		take := func(at time.Time, b Board) {
			t.Helper()
			if _, refused := s.Take(m, b, at); refused != Taken {
				t.Fatal(refused)
			}
		}
		want := func(text string) {
			t.Helper()
			if got := shows(slices.Concat(s.ShowAll()...)); got != text {
				t.Errorf("it shows %s, not %s", got, text)
			}
		}
		take(noon, Board{Run: runAt(noon, 1), Slots: []Slot{about(3), service(1, 1, "web"), service(2, 2, "db")}})
		want("0:about 1:web 2:db")

		m.Life = 2 // another process has the name, and has told nothing yet
		s.Refresh(map[string]Member{"n": m})
		want("(0:about) (1:web) (2:db)")
		begun := noon.Add(time.Minute)
		take(begun, Board{Run: runAt(begun, 2), Slots: []Slot{service(1, 1, "new web")}})
		want("(0:about) 1:new web (2:db)")
		if whole {
			take(begun, Board{Run: runAt(begun, 2), Slots: []Slot{about(2)}})
			want("0:about 1:new web")
			continue
		}
		s.Expire(begun.Add(formerLasts - 1))
		want("(0:about) 1:new web (2:db)")
		s.Expire(begun.Add(formerLasts))
		want("1:new web")
	}
}

func TestStoreForgetsWithTheTable(t *testing.T) {
	s, m := NewStore("self", 1<<20), Member{Name: "n", Up: true}
	s.Take(m, Board{Run: runAt(noon, 1), Slots: []Slot{service(1, 1, "web")}}, noon)
	if s.Sum() == 0 {
		t.Error("the board of a member that is up is in no sum")
	}
	m.Up = false
	s.Refresh(map[string]Member{"n": m})
	if s.Sum() != 0 || shows(slices.Concat(s.ShowAll()...)) != "1:web" {
		t.Errorf("of a member that is gone %s is shown, and the sum is %d", shows(slices.Concat(s.ShowAll()...)), s.Sum())
	}
	s.Refresh(nil)
	if len(s.ShowAll()) != 0 || s.Size() != 0 {
		t.Errorf("forgotten, it leaves %d bytes and %s", s.Size(), shows(slices.Concat(s.ShowAll()...)))
	}
}

// A board that lies costs nothing but what the members tell who tell the truth.
func TestBoardsThatLie(t *testing.T) {
	s := NewStore("self", 100_000)
	m := Member{Name: "n", Up: true}
	late := time.Unix(1<<32-1, 0)
	if _, refused := s.Take(m, Board{Run: runAt(late, 1), Slots: []Slot{about(1)}}, noon); refused != TooNew {
		t.Errorf("a board of %v is %q", late, refused)
	}
	if _, refused := s.Take(m, Board{Run: runAt(noon, 1), Slots: []Slot{service(3, 1<<32-1, "web")}}, noon); refused != Taken {
		t.Errorf("a high version is %q", refused)
	}
	s.Take(m, Board{Run: runAt(noon.Add(time.Second), 1), Slots: []Slot{service(3, 1, "db"), about(2)}}, noon)
	if got := shows(slices.Concat(s.ShowAll()...)); got != "0:about 3:db" {
		t.Errorf("after a new run %s is shown", got)
	}

	var full []Slot
	for number := range uint8(MaxSlots) {
		full = append(full, service(number, 1, strings.Repeat("x", MaxBody)))
	}
	for i := range 5 {
		s.Take(Member{Name: fmt.Sprint("large", i), Up: true}, Board{Run: runAt(noon, 1), Slots: full}, noon)
		if s.Size() > 100_000 {
			t.Fatalf("all boards take %d bytes", s.Size())
		}
	}
	for i := range 200 {
		m := Member{Name: fmt.Sprint("small", i), Up: true}
		if _, refused := s.Take(m, Board{Run: runAt(noon, 1), Slots: []Slot{service(1, 1, "web")}}, noon); refused != Taken {
			t.Fatalf("%s is refused: %q", m.Name, refused)
		}
	}
	if _, refused := s.Take(Member{Name: "large", Up: true}, Board{Run: runAt(noon, 1), Slots: append(full, full...)}, noon); refused != TooLarge {
		t.Errorf("a board larger than all room is %q", refused)
	}
}

// The first 16 changes get out at once, and then one in two seconds: of each slot the last.
func TestWriterHoldsBackWhatChangesAllTheTime(t *testing.T) {
	w, now, sent := NewWriter(1), noon, 0
	for i := range 600 { // a minute of ten changes a second
		if err := w.Post("web", 2, fmt.Append(nil, i), now); err != nil {
			t.Fatal(err)
		}
		news, _ := w.Write(now)
		sent += len(news.Slots)
		now = now.Add(100 * time.Millisecond)
	}
	if sent < 40 || sent > 2+burst+30 {
		t.Errorf("%d changes got out in a minute", sent)
	}
	for next := now; !next.IsZero(); {
		now = next
		_, next = w.Write(now)
	}
	if last, _ := w.Board().slot(1); string(last.Body) != "599" || now.Sub(noon) > time.Minute+pace {
		t.Errorf("after %v the board says %s", now.Sub(noon), last.Body)
	}
}

func TestWriterHasSoManySlots(t *testing.T) {
	w := NewWriter(1)
	for i := range MaxSlots - 1 {
		if err := w.Post(fmt.Sprint(i), 2, []byte("x"), noon); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Post("one more", 2, []byte("x"), noon); err == nil {
		t.Error("one more slot fits")
	}
	w.Clear("7", noon)
	if err := w.Post("one more", 2, []byte("x"), noon); err != nil {
		t.Error(err)
	}
	w.Write(noon.Add(collectFor))
	if got := len(w.Board().Slots); got != MaxSlots {
		t.Errorf("%d slots are written", got)
	}
}

func FuzzDecodeSaved(f *testing.F) {
	f.Add([]byte(`{"run":7,"slots":[{"number":1,"key":"web","kind":2,"body":"eA=="}]}`))
	f.Add([]byte(`{"run":7,"slots":[{"number":0,"key":"","kind":2},{"number":64}]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		saved, err := DecodeSaved(data)
		if err != nil {
			return
		}
		w := NewWriter(1)
		if err := w.Recall(saved, noon); err != nil {
			t.Fatal(err)
		}
		if _, next := w.Write(noon); next.IsZero() {
			t.Error("an earlier board is never replaced")
		}
	})
}

// A process that ends right after it has posted something must not lose it, nor what an earlier one had.
func TestSaveWhatIsNotWrittenYet(t *testing.T) {
	w := NewWriter(1)
	if _, ok := w.Save(); ok {
		t.Error("a writer that has posted nothing replaces what was saved")
	}
	if err := w.Recall(Saved{Run: 7, Slots: []SavedSlot{{Number: 3, Key: "old", Kind: 2, Body: []byte("x")}}}, noon); err != nil {
		t.Fatal(err)
	}
	if err := w.Post("new", 2, []byte("y"), noon); err != nil {
		t.Fatal(err)
	}
	saved, ok := w.Save()
	if !ok || saved.Run != 7 || len(saved.Slots) != 2 || string(saved.Slots[0].Body)+string(saved.Slots[1].Body) != "yx" {
		t.Errorf("%+v, %t; want both", saved, ok)
	}
}

func TestBadNewsBypassesTheLimitAndNothingStarves(t *testing.T) {
	w, now, writes := NewWriter(1), noon, 0
	tick := func(changes ...Change) string {
		now = now.Add(100 * time.Millisecond)
		if err := w.Apply(append([]Change{{Key: "chatty", Kind: 2, Body: []byte(now.String())}}, changes...), now); err != nil {
			t.Fatal(err)
		}
		news, _ := w.Write(now)
		writes += min(len(news.Slots), 1)
		s, _ := w.Board().slot(2)
		return string(s.Body)
	}
	up, down := Change{Key: "web", Kind: 2, Body: []byte("up"), Offers: []string{"web"}}, Change{Key: "web", Kind: 2, Body: []byte("down")}
	for range 300 {
		tick(up)
		if got := tick(down); got != "down" && now.Sub(noon) > 5*time.Second {
			t.Fatalf("after %v a failure waits", now.Sub(noon))
		}
	}
	if writes > burst+2*31 {
		t.Errorf("a flapping entry caused %d writes in a minute", writes)
	}
	for began := now; tick(up) != "up"; {
		if now.Sub(began) > pace {
			t.Fatal("good news starves")
		}
	}
}

func TestBoardsNeedNoCommonClock(t *testing.T) {
	clocks := []time.Time{time.Unix(-5, 0), time.Unix(30, 0), noon, noon.AddDate(40, 0, 0), noon.AddDate(200, 0, 0)}
	for _, owner := range clocks {
		w := NewWriter(1)
		w.Begin([]byte("about"), owner)
		written, _ := w.Write(owner.Add(time.Second))
		for _, reader := range clocks {
			if fresh, refused := NewStore("self", 1000).Take(Member{Name: "n", Up: true}, written, reader); len(fresh) != 1 {
				t.Errorf("written at %v and read at %v: refused as %q", owner, reader, refused)
			}
		}
	}
}
