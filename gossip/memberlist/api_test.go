//go:build system

package memberlist_test

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

const upstreamPath, ourPath = "github.com/hashicorp/memberlist", "heartbeat/gossip/memberlist"

// TestAPIMatchesUpstream compares every exported name, signature and constant.
func TestAPIMatchesUpstream(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	out, err := exec.Command("go", "list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}", ourPath).Output()
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for line := range strings.Lines(string(out)) {
		name, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		files[name] = file
	}
	from := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(files[path]) })
	theirs, our := describe(t, from, upstreamPath), describe(t, from, ourPath)
	if len(theirs) < 60 {
		t.Fatalf("upstream has only %d names", len(theirs))
	}
	for name, want := range theirs {
		if our[name] != want {
			t.Errorf("%s is %q, and upstream's is %q", name, our[name], want)
		}
		delete(our, name)
	}
	equal(t, slices.Sorted(maps.Keys(our)),
		"CreateWithOptions", "Departure", "Intercept", "Memberlist.Departure", "Memberlist.Forget",
		"Memberlist.Stats", "Options", "Stats")
}

// describe maps a package's exported names and the methods of its Memberlist to their types.
func describe(t *testing.T, from types.Importer, path string) map[string]string {
	pkg, err := from.Import(path)
	if err != nil {
		t.Fatal(err)
	}
	api := map[string]string{}
	for _, name := range pkg.Scope().Names() {
		switch obj := pkg.Scope().Lookup(name).(type) {
		case *types.Const:
			api[name] = obj.Type().String() + " = " + obj.Val().String()
		case *types.TypeName:
			api[name] = types.Unalias(obj.Type()).String() // differs unless it is an alias
		default:
			api[name] = fmt.Sprintf("%T %s", obj, signature(obj))
		}
	}
	api["Memberlist"] = "a type of its own"
	for m := range types.NewMethodSet(types.NewPointer(pkg.Scope().Lookup("Memberlist").Type())).Methods() {
		api["Memberlist."+m.Obj().Name()] = signature(m.Obj())
	}
	maps.DeleteFunc(api, func(name, _ string) bool { return !token.IsExported(strings.TrimPrefix(name, "Memberlist.")) })
	return api
}

// signature qualifies types by package name, which is the same for both packages.
func signature(obj types.Object) string { return types.TypeString(obj.Type(), (*types.Package).Name) }
