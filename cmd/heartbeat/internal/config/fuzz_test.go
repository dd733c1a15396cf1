package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Whatever a file holds, reading it ends with settings or with problems that
// each name the file.
func FuzzParse(f *testing.F) {
	f.Add(Sample())
	f.Add([]byte(settingLine.ReplaceAllString(string(Sample()), "$1$2")))
	files, err := filepath.Glob("testdata/bad/*.yaml")
	if err != nil {
		f.Fatal(err)
	}
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		given, _, problems := parse("f", data)
		for _, p := range problems {
			if len(p.Source) == 0 || p.Source[0] != 'f' || p.Err == nil {
				t.Errorf("problem without source or cause: %+v", p)
			}
		}
		s, wrong := build(given)
		if s == nil {
			t.Fatal(&Error{wrong})
		}
		if len(problems)+len(wrong) == 0 {
			wrong = s.validate()
		}
		if e := (&Error{wrong}); len(wrong) > 0 && e.Error() == "" {
			t.Errorf("an error that says nothing: %#v", wrong)
		}
	})
}

// Whatever a variable holds, it is read, passed over or named.
func FuzzEnvironment(f *testing.F) {
	for _, pair := range []string{"HEARTBEAT_DATA_DIR=~/hb\r", "HEARTBEAT_NAME=/web/heartbeat", "HEARTBEAT_NODE_TAGS=a=1;b=2", "HEARTBEAT_X=", "HEARTBEAT_CLUSTER_SEEDS=fd00::4:7946", "HEARTBEAT_PORT=tcp://a:1"} {
		f.Add(pair)
	}
	f.Fuzz(func(t *testing.T, pair string) {
		s, err := Resolve(Sources{Env: []string{pair}})
		if err != nil {
			if !strings.HasPrefix(err.Error(), "environment variable HEARTBEAT_") {
				t.Errorf("%q: %v", pair, err)
			}
			return
		}
		for _, note := range s.Notes() {
			if !strings.HasPrefix(note.String(), "environment variable HEARTBEAT_") {
				t.Errorf("%q: %v", pair, note)
			}
		}
	})
}
