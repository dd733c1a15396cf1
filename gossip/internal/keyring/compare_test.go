package keyring

import (
	"os"
	"path/filepath"
	"testing"
)

// settled returns the result of a comparison that began after the call, however slow the disk is.
func settled(k *Ring) bool {
	for range 2 {
		_, _ = k.CompareFile()
		k.comparison.mu.Lock()
		running := k.comparison.running
		k.comparison.mu.Unlock()
		if running != nil {
			<-running
		}
	}
	k.comparison.mu.Lock()
	defer k.comparison.mu.Unlock()
	return k.comparison.differs
}

func TestFileDiffers(t *testing.T) {
	var keys [3]string
	for i := range keys {
		keys[i], _ = Generate(256)
	}
	a, b, c := `"`+keys[0]+`"`, `"`+keys[1]+`"`, `"`+keys[2]+`"`
	path := filepath.Join(t.TempDir(), "keyring.json")
	write := func(text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("[" + a + "," + b + "," + c + "]")
	k, err := Load(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		name, file string
		differs    bool
	}{
		{"another primary key", "[" + b + "," + a + "," + c + "]", true},
		{"saved by an editor", "\ufeff[\r\n" + a + ",\r\n" + c + ",\r\n" + b + "]\r\n", false},
		{"a missing key", "[" + a + "," + b + "]", true},
		{"damaged", "[", true},
	} {
		write(tc.file)
		if got := settled(k); got != tc.differs {
			t.Errorf("%s: the file differs: %v", tc.name, got)
		}
	}

	write("[" + a + "," + b + "," + c + "]")
	k.mu.Lock() // as by a change whose write hangs
	for range 2 {
		if differs, _ := k.CompareFile(); !differs {
			t.Error("while the disk hangs, the result is not the previous one")
		}
	}
	k.mu.Unlock()
	if settled(k) {
		t.Error("the restored file differs")
	}
}
