package usertext

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPath(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("HOME", "/home/ann")
	for path, want := range map[string]string{
		"": "", "data": "data", "/var/lib/hb": "/var/lib/hb", "~": "/home/ann", "~/hb": "/home/ann/hb", "$HOME/hb": "/home/ann/hb", "${HOME}/hb": "/home/ann/hb",
		"data\r": "data", "data  ": "data", "\"/var/lib/hb\"": "/var/lib/hb", "'~/hb'\r": "/home/ann/hb", "~backup": "~backup", "a~/b": "a~/b", "\"": "\"", "$HOMES/x": "$HOMES/x",
	} {
		if got, err := Path(path); got != want || err != nil {
			t.Errorf("%q: %q, %v, want %q", path, got, err, want)
		}
	}
	if err := os.MkdirAll("~/hb", 0o700); err != nil {
		t.Fatal(err)
	}
	if got, err := Path("~/hb"); got != "~/hb" || err != nil {
		t.Errorf("a folder that is really called ~ is passed over: %q, %v", got, err)
	}
	t.Setenv("HOME", "")
	if got, err := Path("~/other"); got != "" || err == nil || !strings.Contains(err.Error(), "use an absolute path") {
		t.Errorf("without a home: %q, %v", got, err)
	}
}

func TestReadFileFindsWhatIsMeant(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	if err := os.WriteFile(filepath.Join(home, "text"), []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	if text, err := ReadFile("~/text", 10); err != nil || string(text) != "x" {
		t.Errorf("%q, %v", text, err)
	}
	if pem, err := ReadPEM("~/text\r"); err != nil || string(pem) != "x" {
		t.Errorf("%q, %v", pem, err)
	}
}
