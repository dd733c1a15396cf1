// Package promises holds what users may rely on, as lists that a person can
// read, and tests that fail by name when something of it is gone: Go packages
// and the JSON of the API (testdata/go), the command line, settings, routes,
// metrics, the services of docker-compose.yml, and files that users keep
// (testdata/old).
//
//	go test ./cmd/heartbeat/internal/promises -add
//
// writes into the lists what is new. It never takes anything out: who wants to
// break a promise, or to correct a value that was wrong, edits the list by hand.
package promises

import (
	"bytes"
	"flag"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

// The packages that programs embed.
var embedded = []string{"gossip", "gossip/httpapi", "gossip/transport", "gossip/wire", "membership"}

var add = flag.Bool("add", false, "write what is offered and not yet in the lists into them; nothing is ever taken out")

// TestGo holds each embedded package against what testdata/go promises of it.
func TestGo(t *testing.T) {
	testtier.System(t)
	root := repository(t)
	// The promised packages form a module of the same name, so that types and
	// paths are the same ones.
	old := t.TempDir()
	for _, file := range []string{"go.mod", "go.sum"} {
		write(t, filepath.Join(old, file), read(t, filepath.Join(root, file)))
	}
	for _, pkg := range embedded {
		write(t, filepath.Join(old, pkg, "offered.go"), read(t, goList(pkg)))
		write(t, filepath.Join(old, pkg, "empty.s"), nil) // lets functions be without bodies
	}
	apidiff := strings.TrimSpace(run(t, root, "go", "tool", "-modfile=tools.mod", "-n", "apidiff"))
	export := filepath.Join(t.TempDir(), "export")
	run(t, old, apidiff, "-m", "-w", export, "heartbeat")
	if broken := run(t, root, apidiff, "-m", "-incompatible", export, "heartbeat"); broken != "" {
		t.Errorf("programs that use these packages would no longer compile or behave; keep the old form, as a thin deprecated one if need be:\n%s", broken)
		return
	}
	before, now := load(t, old), load(t, root)
	for _, pkg := range embedded {
		for _, broken := range brokenJSON(before[pkg], now[pkg]) {
			t.Errorf("clients in other languages rely on the JSON of heartbeat/%s: %s", pkg, broken)
		}
	}
	if *add && !t.Failed() {
		for _, pkg := range embedded {
			text, err := writeStub(now[pkg])
			if err != nil {
				t.Fatal(err)
			}
			write(t, goList(pkg), text)
		}
	}
}

// brokenJSON says which fields of structs have another name in JSON than they
// had, or may be missing where they were always there. apidiff passes over tags.
func brokenJSON(old, now *types.Package) []string {
	var broken []string
	for _, typ := range old.Scope().Names() {
		is := jsonTags(now.Scope().Lookup(typ))
		for field, tag := range jsonTags(old.Scope().Lookup(typ)) {
			name, options, _ := strings.Cut(tag, ",")
			nowName, nowOptions, _ := strings.Cut(is[field], ",")
			if name != nowName || options == "" && strings.Contains(nowOptions, "omit") {
				broken = append(broken, fmt.Sprintf("%s.%s was %q and is %q", typ, field, tag, is[field]))
			}
		}
	}
	slices.Sort(broken)
	return broken
}

// jsonTags lists the fields of a struct that have a tag for JSON.
func jsonTags(obj types.Object) map[string]string {
	tags := map[string]string{}
	if obj == nil {
		return tags
	}
	if st, ok := obj.Type().Underlying().(*types.Struct); ok {
		for i := range st.NumFields() {
			if tag, ok := reflect.StructTag(st.Tag(i)).Lookup("json"); ok {
				tags[st.Field(i).Name()] = tag
			}
		}
	}
	return tags
}

func goList(pkg string) string {
	return filepath.Join("testdata", "go", strings.ReplaceAll(pkg, "/", "-")+".txt")
}

// load returns the types of the embedded packages as the compiler tells them.
func load(t *testing.T, dir string) map[string]*types.Package {
	t.Helper()
	list := []string{"list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}"}
	for _, pkg := range embedded {
		list = append(list, "heartbeat/"+pkg)
	}
	files := map[string]string{}
	for line := range strings.Lines(run(t, dir, "go", list...)) {
		name, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		files[name] = file
	}
	from := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(files[path]) })
	pkgs := map[string]*types.Package{}
	for _, pkg := range embedded {
		var err error
		if pkgs[pkg], err = from.Import("heartbeat/" + pkg); err != nil {
			t.Fatal(err)
		}
	}
	return pkgs
}

// repository is the directory with go.mod.
func repository(t *testing.T) string {
	t.Helper()
	return filepath.Dir(strings.TrimSpace(run(t, ".", "go", "env", "GOMOD")))
}

func run(t *testing.T, dir, name string, args ...string) string {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, stderr.Bytes())
	}
	return string(out)
}

func read(t *testing.T, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func write(t *testing.T, path string, data []byte) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, data, 0o644); err != nil {
		t.Fatal(err)
	}
}
