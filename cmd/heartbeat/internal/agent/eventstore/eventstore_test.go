package eventstore

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"heartbeat/gossip/httpapi"
)

var (
	t0    = time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	roomy = Limits{MaxAge: 24 * time.Hour, MaxBytes: 2 << 20}
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, path string, limits Limits) *Store {
	t.Helper()
	s := New(path, limits, func(cause error) {
		if !errors.Is(cause, errDamaged) || strings.Contains(cause.Error(), "runtime error") {
			t.Errorf("the damage is described as %q", cause)
		}
		must(t, os.Rename(path, path+".aside"))
	})
	t.Cleanup(s.Close)
	must(t, s.Append(nil, t0))
	return s
}

// numbered returns events from to to of a run, one per minute. Event 0 is the start.
func numbered(epoch string, from, to int) (events []httpapi.Event) {
	for n := from; n <= to; n++ {
		ev := httpapi.Event{ID: fmt.Sprintf("%s-%d.0", epoch, n), Kind: "joined", At: t0.Add(time.Duration(n) * time.Minute)}
		if n == 0 {
			ev.Kind = httpapi.EventReset
		}
		events = append(events, ev)
	}
	return events
}

func wantAfter(t *testing.T, s *Store, id, want string) {
	t.Helper()
	events, err := s.After(id)
	must(t, err)
	var got []string
	for _, ev := range events {
		if got = append(got, ev.ID); ev.Kind == httpapi.EventLost {
			got = append(got, fmt.Sprintf("(%d lost)", ev.Lost))
		}
	}
	if strings.Join(got, " ") != want {
		t.Errorf("after %q: %v, want %s", id, got, want)
	}
}

func TestOldEventsExpireAndLeaveANotice(t *testing.T) {
	s := open(t, filepath.Join(t.TempDir(), "events.db"), Limits{MaxAge: time.Hour, MaxBytes: 2 << 20})
	must(t, s.Append(numbered("a", 0, 5), t0))
	must(t, s.Append(numbered("a", 4, 5), t0)) // a retry
	wantAfter(t, s, "a-3", "a-4.0 a-5.0")
	wantAfter(t, s, "other-3", "")
	must(t, s.Append(nil, t0.Add(64*time.Minute)))
	wantAfter(t, s, "a-1", "a-3.0 (2 lost) a-4.0 a-5.0")
	wantAfter(t, s, "a-3", "a-4.0 a-5.0")
	for minute, want := range map[int]string{0: "a-3.0", 5: "a-4.0", 9: "a-5.0"} {
		id, begins, err := s.Seek(t0.Add(time.Duration(minute) * time.Minute))
		if err != nil || id != want || !begins.Equal(t0.Add(3*time.Minute)) {
			t.Errorf("minute %d is after %q, want %s; the history begins %v; %v", minute, id, want, begins, err)
		}
	}
}

func TestFileStaysWithinItsLimit(t *testing.T) {
	path := filepath.Join(t.TempDir(), "events.db")
	s, random := open(t, path, roomy), rand.New(rand.NewPCG(1, 2))
	const batches, each = 40, 256
	for i := range batches {
		events := numbered("a", i*each, (i+1)*each-1)
		for j := range events {
			events[j].Reason = strings.Repeat("x", random.IntN(1200))
		}
		must(t, s.Append(events, t0))
		if info, err := os.Stat(path); err != nil || info.Size() > int64(roomy.MaxBytes) {
			t.Fatalf("after %d batches the file has %d bytes: %v", i+1, info.Size(), err)
		}
	}
	if events, err := s.After(fmt.Sprint("a-", batches*each-1000)); err != nil || events[0].Kind == httpapi.EventLost {
		t.Errorf("recent events were removed: %v", err)
	}
}

func TestIdleStoreIsNotWritten(t *testing.T) {
	path := filepath.Join(t.TempDir(), "events.db")
	s := open(t, path, roomy)
	before, _ := os.ReadFile(path)
	must(t, s.Append(nil, t0))
	if after, _ := os.ReadFile(path); !bytes.Equal(before, after) {
		t.Error("the file changed")
	}
}

// Whatever happens to the file, recording goes on, and a reader learns of the gap.
func TestDamagedFile(t *testing.T) {
	page := os.Getpagesize()
	for name, damage := range map[string]func([]byte) []byte{
		"empty":     func([]byte) []byte { return nil },
		"text":      func([]byte) []byte { return []byte("hello\n") },
		"zeros":     func(b []byte) []byte { return make([]byte, len(b)) },
		"truncated": func(b []byte) []byte { return b[:3*page] },
		"only meta": func(b []byte) []byte { return b[:2*page] },
		"bad pages": func(b []byte) []byte { return append(b[:2*page], bytes.Repeat([]byte{0x55}, len(b)-2*page)...) },
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "events.db")
			s := open(t, path, roomy)
			must(t, s.Append(numbered("a", 0, 500), t0))
			s.Close()
			data, err := os.ReadFile(path)
			must(t, errors.Join(err, os.WriteFile(path, damage(data), 0o600)))
			s = open(t, path, roomy)
			must(t, s.Append(numbered("a", 501, 501), t0))
			wantAfter(t, s, "a-490", "a-500.0 (10 lost) a-501.0")
		})
	}
}

func TestTruncationUnderReaders(t *testing.T) {
	for pages := range 12 {
		path := filepath.Join(t.TempDir(), "events.db")
		s := open(t, path, roomy)
		must(t, s.Append(numbered("a", 0, 500), t0))
		var readers sync.WaitGroup
		for range 4 {
			readers.Go(func() {
				for range 3 {
					_, _ = s.After("") // it must only return
				}
			})
		}
		err := os.Truncate(path, int64(pages*os.Getpagesize()))
		if readers.Wait(); err != nil {
			t.Skip(err) // Windows does not truncate a mapped file
		}
		if pages%2 == 0 {
			_, _, _ = s.Seek(t0)
		}
		must(t, s.Append(numbered("a", 501, 501), t0))
		wantAfter(t, s, "a-490", "a-500.0 (10 lost) a-501.0")
	}
}

func TestAnyDamagedPageAtStart(t *testing.T) {
	path, size := filepath.Join(t.TempDir(), "events.db"), os.Getpagesize()
	s := open(t, path, roomy)
	must(t, errors.Join(s.Append(numbered("a", 0, 50), t0), s.Append(numbered("a", 51, 100), t0)))
	s.Close()
	whole, err := os.ReadFile(path)
	must(t, err)
	for page := range min(len(whole)/size, 16) {
		for _, from := range []int{0, 12, 16} { // the page's ID, its length, its content
			data := bytes.Clone(whole)
			copy(data[page*size+from:], bytes.Repeat([]byte{0x7f}, 32))
			must(t, os.WriteFile(path, data, 0o600))
			s = open(t, path, roomy)
			must(t, s.Append(numbered("a", 101, 102), t0))
			wantAfter(t, s, "a-101", "a-102.0")
			s.Close()
		}
	}
}

func TestRemovedFileIsCreatedAgain(t *testing.T) {
	path := filepath.Join(t.TempDir(), "events.db")
	s := open(t, path, roomy)
	must(t, errors.Join(s.Append(numbered("a", 0, 2), t0), os.Remove(path), s.Append(numbered("a", 3, 3), t0)))
	s.Close()
	wantAfter(t, open(t, path, roomy), "a-1", "a-2.0 (1 lost) a-3.0")
}

func TestFormat1(t *testing.T) {
	data, err := os.ReadFile("testdata/format1.db")
	must(t, err)
	for _, tt := range []struct {
		data []byte
		want string
	}{
		{data, "a-1.0 a-2.0 b-0.0 b-1.0"},
		{bytes.ReplaceAll(data, []byte(`"a-2.0"`), []byte(`"a-7.0"`)), "a-1.0 a-2.0 (1 lost) b-0.0 b-1.0"}, // a flipped bit
	} {
		path := filepath.Join(t.TempDir(), "events.db")
		must(t, os.WriteFile(path, tt.data, 0o600))
		wantAfter(t, open(t, path, roomy), "a-0", tt.want)
	}
}

func TestMemoryFaultIsCalledDamage(t *testing.T) {
	err := guarded(func() error { return *[]*error{nil}[0] })
	if !errors.Is(err, errDamaged) || strings.Contains(err.Error(), "runtime error") {
		t.Errorf("the error is %v", err)
	}
}
