package gossip

import (
	"encoding/base64"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"heartbeat/gossip/internal/keyring"
	"heartbeat/gossip/usertext/usertexttest"
)

func newKey(t *testing.T, bits int) string {
	t.Helper()
	key, err := GenerateKey(bits)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func TestKeyringFileKeepsEveryChange(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keyring.json")
	a, b := newKey(t, 256), newKey(t, 128)
	k, err := CreateKeyring(path, a)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := CreateKeyring(path, b); !errors.Is(err, fs.ErrExist) {
		t.Errorf("creating it again: %v", err)
	}
	if info, _ := os.Stat(path); info.Mode().Perm() != 0o600 {
		t.Errorf("mode %o", info.Mode().Perm())
	}
	idA := k.List()[0].ID
	idB, err := k.Install(b)
	if err != nil {
		t.Fatal(err)
	}
	check := func(step string, want ...KeyInfo) {
		t.Helper()
		reread, err := LoadKeyring(path)
		if err != nil {
			t.Fatal(err)
		}
		for name, ring := range map[string]*Keyring{"memory": k, "file": reread} {
			got := ring.List()
			if len(got) != len(want) {
				t.Fatalf("%s, %s: %+v", step, name, got)
			}
			for i := range want {
				if got[i] != want[i] {
					t.Errorf("%s, %s: key %d is %+v, want %+v", step, name, i, got[i], want[i])
				}
			}
		}
	}
	check("install", KeyInfo{idA, 256, true}, KeyInfo{idB, 128, false})
	if err := k.Remove(idA); !errors.Is(err, ErrPrimaryKey) {
		t.Errorf("removing the primary key: %v", err)
	}
	if err := k.Use(idB); err != nil {
		t.Fatal(err)
	}
	check("use", KeyInfo{idB, 128, true}, KeyInfo{idA, 256, false})
	if err := k.Remove(idA); err != nil {
		t.Fatal(err)
	}
	check("remove", KeyInfo{idB, 128, true})
	if err := k.Use(idA); !errors.Is(err, ErrNoSuchKey) {
		t.Errorf("using a removed key: %v", err)
	}
}

func TestLoadKeyringRefuses(t *testing.T) {
	good := newKey(t, 256)
	const form = `is not a JSON list: write only the key, in brackets and quotes, as in ["KEY"]`
	for _, tc := range []struct {
		name, content string
		mode          fs.FileMode
		want          string
	}{
		{"readable by others", `["` + good + `"]`, 0o644, "run chmod 600"},
		{"torn", `["` + good[:10], 0o600, "is damaged: it is not a JSON list"},
		{"torn after a key", `["` + good + `",`, 0o600, "is damaged"},
		{"bare key", good + "\n", 0o600, form},
		{"bare key from Windows", "\ufeff" + good + "\r\n", 0o600, form},
		{"quoted key", `"` + good + `"`, 0o600, form},
		{"Serf's setting", `{"encrypt_key":"` + good + `"}`, 0o600, form},
		{"Consul's setting", `encrypt = "` + good + `"`, 0o600, form},
		{"list without quotes", `[` + good + `]`, 0o600, `as in ["KEY"]`},
		{"empty", ``, 0o600, "is damaged"},
		{"no key", `[]`, 0o600, "it has 0 keys"},
		{"not base64", `["!!!"]`, 0o600, "key 1 of 1: the key is not valid base64"},
		{"wrong length", `["` + base64.StdEncoding.EncodeToString([]byte("short")) + `"]`, 0o600, "the key has 5 bytes: AES takes 16, 24 or 32"},
	} {
		path := filepath.Join(t.TempDir(), "keyring.json")
		if err := os.WriteFile(path, []byte(tc.content), tc.mode); err != nil {
			t.Fatal(err)
		}
		_, err := LoadKeyring(path)
		if err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: %v, want %q", tc.name, err, tc.want)
		}
		if err != nil && strings.Contains(err.Error(), good) {
			t.Errorf("%s: the error shows the key", tc.name)
		}
		if after, _ := os.ReadFile(path); string(after) != tc.content {
			t.Errorf("%s: the file was changed", tc.name)
		}
	}
	if _, err := LoadKeyring(filepath.Join(t.TempDir(), "none")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("no file: %v", err)
	}
}

func TestLoadKeyringReadsEverySaving(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keyring.json")
	a, b := newKey(t, 256), newKey(t, 128)
	for name, saved := range usertexttest.Savings("[\n  \"" + a + "\",\n  \"" + b + "\"\n]\n") {
		if err := os.WriteFile(path, []byte(saved), 0o600); err != nil {
			t.Fatal(err)
		}
		k, err := LoadKeyring(path)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if keys := k.ring.Active(); len(keys) != 2 || base64.StdEncoding.EncodeToString(keys[0]) != a || base64.StdEncoding.EncodeToString(keys[1]) != b {
			t.Errorf("%s: %+v", name, k.List())
		}
	}
}

func TestLoadKeyringIsBounded(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keyring.json")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(path, 1<<30); err != nil { // it takes no room
		t.Fatal(err)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := LoadKeyring(path)
	runtime.ReadMemStats(&after)
	if err == nil || !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), "too large") {
		t.Errorf("got %v", err)
	}
	if used := after.TotalAlloc - before.TotalAlloc; used > 1<<20 {
		t.Errorf("%d bytes were used for it", used)
	}
}

func TestKeyringThatCannotBeSavedStaysAsItWas(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "sub", "keyring.json")
	if err := os.Mkdir(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	k, err := CreateKeyring(path, newKey(t, 256))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(filepath.Dir(path)); err != nil {
		t.Fatal(err)
	}
	if _, err := k.Install(newKey(t, 256)); err == nil || !strings.Contains(err.Error(), "its keys are unchanged") {
		t.Errorf("install: %v", err)
	}
	if got := k.List(); len(got) != 1 {
		t.Errorf("keys after the failure: %+v", got)
	}
}

func mustID(t *testing.T, text string) string {
	t.Helper()
	key, err := ParseKey(text)
	if err != nil {
		t.Fatal(err)
	}
	return KeyID(key)
}

// memberlist shifts a removed key's successors in place while packets are
// decrypted with the same slice.
func TestKeyringRemoveDoesNotDisturbReaders(t *testing.T) {
	texts := make([]string, 6)
	for i := range texts {
		texts[i] = newKey(t, 256)
	}
	k, err := NewKeyring(texts[0], texts[1:]...)
	if err != nil {
		t.Fatal(err)
	}
	var stop atomic.Bool
	var wg sync.WaitGroup
	started := make(chan struct{})
	wg.Go(func() {
		for first := true; !stop.Load(); first = false {
			for _, key := range k.ring.Engine.GetKeys() {
				if len(key) != 32 {
					t.Error("a torn key")
				}
			}
			if first {
				close(started)
			}
		}
	})
	<-started
	for range 200 {
		for _, text := range []string{texts[2], texts[1], texts[4]} {
			if err := k.Remove(mustID(t, text)); err != nil {
				t.Error(err)
			}
			if _, err := k.Install(text); err != nil {
				t.Error(err)
			}
		}
	}
	stop.Store(true)
	wg.Wait()
	if got := len(k.ring.Engine.GetKeys()); got != len(texts) {
		t.Errorf("the engine has %d keys, want %d", got, len(texts))
	}
}

func TestKeyringBehindALinkStaysALink(t *testing.T) {
	dir := t.TempDir()
	target, link := filepath.Join(dir, "secrets", "keyring"), filepath.Join(dir, "keyring")
	if err := os.Mkdir(filepath.Dir(target), 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := CreateKeyring(target, newKey(t, 128)); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(filepath.Join("secrets", "keyring"), link); err != nil {
		t.Fatal(err)
	}
	k, err := LoadKeyring(link)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := k.Install(newKey(t, 128)); err != nil {
		t.Fatal(err)
	}
	if again, err := LoadKeyring(target); err != nil || len(again.List()) != 2 {
		t.Errorf("the file behind the link was not changed: %v", err)
	}
}

func TestCreateKeyringOnce(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keyring")
	var made atomic.Int32
	var wg sync.WaitGroup
	for range 16 {
		text := newKey(t, 128)
		wg.Go(func() {
			if _, err := CreateKeyring(path, text); err == nil {
				made.Add(1)
			}
		})
	}
	wg.Wait()
	if made.Load() != 1 {
		t.Errorf("%d of 16 created the same new file", made.Load())
	}
}

func TestKeyringIsBounded(t *testing.T) {
	texts := make([]string, keyring.Most+1)
	for i := range texts {
		texts[i] = newKey(t, 128)
	}
	if _, err := NewKeyring(texts[0], texts[1:]...); !errors.Is(err, ErrKeyringFull) {
		t.Errorf("%d keys: %v, want ErrKeyringFull", len(texts), err)
	}
	k, err := NewKeyring(texts[0], texts[1:keyring.Most]...)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := k.Install(texts[keyring.Most]); !errors.Is(err, ErrKeyringFull) {
		t.Errorf("one key more: %v, want ErrKeyringFull", err)
	}
}
