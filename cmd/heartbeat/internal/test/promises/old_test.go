package promises

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/cmd/heartbeat/internal/discovery/services"
	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
	"heartbeat/simulator"
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/oracle/trace"
	"heartbeat/simulator/scenario"
)

// The files in testdata/old were written by the first program that promised
// them, or by its users for it. Each must open, whole, for ever. That of the
// members is opened by the tests of package agent.
func old(name string) string { return filepath.Join("testdata", "old", name) }

func TestOldConfiguration(t *testing.T) {
	_, err := config.Resolve(config.Sources{File: old("agent.yaml")})
	if n := strings.Count(fmt.Sprint(err), "was removed: delete it"); n != 5 {
		t.Errorf("%d settings have an upgrade step, want 5: %v", n, err)
	}
	removed := regexp.MustCompile(`(?m)^  (witnesses|quorum|controls|patience|patience_max): .*\n`)
	upgraded := filepath.Join(t.TempDir(), "agent.yaml")
	write(t, upgraded, removed.ReplaceAll(read(t, old("agent.yaml")), nil))
	s, err := config.Resolve(config.Sources{File: upgraded})
	if err != nil {
		t.Fatal(err)
	}
	var values []string
	for _, r := range s.List() {
		values = append(values, r.Setting.Key+"="+r.Value)
	}
	holds(t, old("agent.txt"), among(values))
}

// The definitions use every key of the format. definitions.json is how f3e54e8 understood them.
func TestOldServiceDefinitions(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "services") // a checkout may be group-writable
	for _, file := range glob(t, old("f3e54e8"), "definitions", "*") {
		write(t, filepath.Join(dir, filepath.Base(file)), read(t, file))
	}
	files, err := services.ReadFiles(dir)
	if err != nil {
		t.Fatal(err)
	}
	now, err := json.Marshal(files.Services)
	if err != nil {
		t.Fatal(err)
	}
	for _, lost := range lostJSON(t, oldDefinitions(t, "f3e54e8"), now) {
		t.Error(lost)
	}
}

// oldDefinitions returns how a release understood its service definitions, except for the default of none. That was all
// up to 0.12.0, and none of these definitions asks for it.
func oldDefinitions(t *testing.T, release string) []byte {
	return regexp.MustCompile(`"none": *"all"`).ReplaceAll(read(t, old(release+"/definitions.json")), []byte(`"none": "empty"`))
}

func TestOldKeyring(t *testing.T) {
	ring, err := gossip.LoadKeyring(secret(t, "keyring.json"))
	if err != nil {
		t.Fatal(err)
	}
	want := []gossip.KeyInfo{
		{ID: "d92961468d81d8d2", Bits: 128, Primary: true},
		{ID: "591665fa4fcd1be7", Bits: 256},
		{ID: "d158686c62614ff7", Bits: 192},
	}
	if diff := cmp.Diff(want, ring.List()); diff != "" {
		t.Errorf("the keys differ (-want +got):\n%s", diff)
	}
}

func TestOldToken(t *testing.T) {
	token, err := httpapi.ReadTokenFile(secret(t, "token"))
	if want := strings.TrimSpace(string(read(t, old("token")))); err != nil || token != want {
		t.Errorf("got %q, want %q, error %v", token, want, err)
	}
}

// secret copies a file so that only its owner can read it, as it must be.
func secret(t *testing.T, name string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), name)
	write(t, file, read(t, old(name)))
	if err := os.Chmod(file, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// Together, the scenarios have every word of the format.
func TestOldScenario(t *testing.T) {
	for _, name := range []string{
		"scenario", "d3755a3/release/scenario", "0.4.0/scenario", "0.5.0/scenario", "0.6.0/scenario", "0.7.0/scenario",
		"next/simulator/scenario",
	} {
		file, text, err := scenario.Read(old(name + ".yaml"))
		if err != nil {
			t.Fatal(err)
		}
		s, err := scenario.Parse(file, text, scenario.Options{CheckSetting: simulator.CheckSetting, Detectors: gossip.Detectors()})
		if err != nil {
			t.Fatal(err)
		}
		var values []string
		inWords("", reflect.ValueOf(*s), &values)
		holds(t, old(name+".txt"), among(values))
	}
}

// inWords lists what a scenario says in the words of the format, such as
// "timeline[2].link.loss=30%". What it leaves out is not listed.
func inWords(path string, v reflect.Value, into *[]string) {
	if r, ok := v.Interface().(scenario.DurationRange); ok && r.Min == r.Max { // the lists have it as a duration
		v = reflect.ValueOf(r.Min)
	}
	if text, ok := v.Interface().(fmt.Stringer); ok && v.Kind() != reflect.Pointer {
		*into = append(*into, path+"="+text.String())
		return
	}
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			inWords(path, v.Elem(), into)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if word, _, _ := strings.Cut(v.Type().Field(i).Tag.Get("yaml"), ","); word != "" && !v.Field(i).IsZero() {
				inWords(strings.TrimPrefix(path+"."+word, "."), v.Field(i), into)
			}
		}
	case reflect.Map:
		*into = append(*into, fmt.Sprintf("%s=%v", path, v.Interface()))
		for key, value := range v.Seq2() {
			inWords(fmt.Sprint(path, ".", key), value, into)
		}
	case reflect.Slice:
		for i := range v.Len() {
			inWords(fmt.Sprintf("%s[%d]", path, i), v.Index(i), into)
		}
	default:
		*into = append(*into, fmt.Sprintf("%s=%v", path, v.Interface()))
	}
}

// One result is of the virtual engine and has false alarms, one of real agents
// and has what their processes grew by.
func TestOldResults(t *testing.T) {
	for _, name := range []string{
		"result.json", "result-agents.json", "0.4.0/result.json", "0.5.0/result.json", "0.6.0/result.json", "0.7.0/result.json",
		"0.9.0/result.json", "0.10.0/result.json", "0.11.0/result.json", "0.12.0/result.json",
		"next/simulator/result.json",
	} {
		data := read(t, old(name))
		r, err := result.Read(bytes.NewReader(data))
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		var again bytes.Buffer
		if err := r.Write(&again); err != nil {
			t.Fatal(err)
		}
		for _, lost := range lostJSON(t, data, again.Bytes()) {
			t.Errorf("%s: %s", name, lost)
		}
	}
}

func TestOldTrace(t *testing.T) {
	data := read(t, old("trace.jsonl"))
	lines := bufio.NewScanner(bytes.NewReader(data))
	err := trace.Read(bytes.NewReader(data), func(l trace.Line) error {
		again, err := json.Marshal(l)
		if err != nil {
			return err
		}
		lines.Scan()
		for _, lost := range lostJSON(t, lines.Bytes(), again) {
			t.Errorf("%s: %s", lines.Text(), lost)
		}
		return nil
	})
	if err != nil || lines.Scan() {
		t.Errorf("not all lines were read: %v", err)
	}
	if code, story, stderr := heartbeat(t, "simulate explain --node n4 "+old("trace.jsonl")); code != 0 || !strings.Contains(story, "n4") {
		t.Errorf("simulate explain: exit code %d, %q, %s", code, story, stderr)
	}
}

// lostJSON says what of the document old is missing or different in now, which
// may have more.
func lostJSON(t *testing.T, old, now []byte) []string {
	t.Helper()
	var a, b any
	if err := errors.Join(json.Unmarshal(old, &a), json.Unmarshal(now, &b)); err != nil {
		t.Fatal(err)
	}
	var lost []string
	var compare func(path string, a, b any)
	compare = func(path string, a, b any) {
		switch a := a.(type) {
		case map[string]any:
			if b, ok := b.(map[string]any); ok {
				for key, v := range a {
					compare(path+"."+key, v, b[key])
				}
				return
			}
		case []any:
			if b, ok := b.([]any); ok && len(a) == len(b) {
				for i, v := range a {
					compare(fmt.Sprintf("%s[%d]", path, i), v, b[i])
				}
				return
			}
		default:
			if a == b {
				return
			}
		}
		lost = append(lost, fmt.Sprintf("%s was %v and is %v", strings.TrimPrefix(path, "."), a, b))
	}
	compare("", a, b)
	slices.Sort(lost)
	return lost
}
