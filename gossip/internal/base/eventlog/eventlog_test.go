package eventlog

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestReaderThatIsTooSlowIsToldWhatItLost(t *testing.T) {
	l := New[string](4)
	w := l.Read(0)
	for range 10 {
		l.Append("n1")
	}
	ev, err := w.Next(t.Context())
	if err != nil || ev.Lost != 6 || ev.ID != 7 {
		t.Fatalf("first: %+v, %v; want 6 lost before event 7", ev, err)
	}
	for id := uint64(7); id <= 10; id++ {
		ev, err := w.Next(t.Context())
		if err != nil || ev.ID != id || ev.Lost != 0 {
			t.Fatalf("got %+v, %v; want event %d", ev, err, id)
		}
	}
}

func TestReadingResumes(t *testing.T) {
	l := New[string](8)
	for range 3 {
		l.Append("n1")
	}
	for _, tc := range []struct{ from, first uint64 }{{0, 4}, {1, 1}, {3, 3}, {4, 4}, {99, 4}} {
		w := l.Read(tc.from)
		if w.cursor != tc.first {
			t.Errorf("from %d starts with %d, want %d", tc.from, w.cursor, tc.first)
		}
	}
}

func TestReaderWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New[string](4)
		w := l.Read(0)
		go func() {
			time.Sleep(time.Minute)
			l.Append("n1")
			time.Sleep(time.Minute)
			l.Close()
		}()
		begin := time.Now()
		if ev, err := w.Next(t.Context()); err != nil || ev.ID != 1 || time.Since(begin) != time.Minute {
			t.Errorf("got %+v, %v after %v", ev, err, time.Since(begin))
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := w.Next(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("deadline: %v", err)
		}
		if _, err := w.Next(t.Context()); !errors.Is(err, ErrEnd) {
			t.Errorf("closed: %v", err)
		}
	})
}

func BenchmarkEventLog(b *testing.B) {
	l := New[string](4096)
	w := l.Read(0)
	b.ReportAllocs()
	for b.Loop() {
		l.Append("n1")
		if _, err := w.Next(b.Context()); err != nil {
			b.Fatal(err)
		}
	}
}

func TestDiscardKeepsTheNumbering(t *testing.T) {
	for _, later := range []int{1, 4, 6} {
		l := New[int](4)
		for id := 1; id <= 3+later; id++ {
			if l.Append(id); id == 3 {
				l.Discard()
			}
		}
		r, kept := l.Read(1), min(later, 4)
		if read, _, _ := r.Poll(); read.Lost != uint64(3+later-kept) {
			t.Errorf("%d later events: %d are lost", later, read.Lost)
		}
		for range kept {
			if read, more, _ := r.Poll(); more != nil || read.ID != uint64(read.Event) {
				t.Errorf("%d later events: got %+v", later, read)
			}
		}
	}
}
