package until

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestSharedIsRead(t *testing.T) {
	s, err := Share()
	if err != nil {
		t.Fatal(err)
	}
	s.Set(7*time.Second, time.Second)
	lease, err := Open(s.Path())
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []time.Duration{7 * time.Second, 1 << 62} {
		s.Set(want, time.Second)
		if got := lease.Until(); got != want {
			t.Errorf("%v is read as %v", want, got)
		}
	}
}

func TestStateLingersUnlessEveryUserCleansUp(t *testing.T) {
	for cleaned, want := range []time.Duration{9, 9, 0} {
		s, err := Share()
		if err != nil {
			t.Fatal(err)
		}
		for i, to := range []time.Duration{9, 5} {
			lease, err := Open(s.Path())
			if err != nil {
				t.Fatal(err)
			}
			clean := lease.Use()
			lease.Extend(to)
			if i < cleaned {
				clean()
			}
		}
		if got := s.Close(); got != want {
			t.Errorf("%d of 2 users cleaned up: lingers until %d, want %d", cleaned, got, want)
		}
	}
}

func TestOpenRefuses(t *testing.T) {
	file := filepath.Join(t.TempDir(), "text")
	if err := os.WriteFile(file, []byte("not this\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"", file, "/proc/self/fd/9999"} {
		if _, err := Open(path); err == nil {
			t.Errorf("%q is taken for a lease", path)
		}
	}
}
