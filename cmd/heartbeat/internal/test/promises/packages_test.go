package promises

import (
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
)

// TestGo pins the Go names that the manual shows, and the JSON fields of every importable package: those of the HTTP
// API, of command output and of stored results.
func TestGo(t *testing.T) {
	root := repository(t)
	all := run(t, root, "go", "list", "-f", `{{if and .GoFiles (ne .Name "main")}}{{.ImportPath}}{{end}}`, "./...")
	importable := slices.DeleteFunc(strings.Fields(all), func(p string) bool { return strings.Contains(p+"/", "/internal/") })
	files := map[string]string{}
	list := append([]string{"list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}"}, importable...)
	for line := range strings.Lines(run(t, root, "go", list...)) {
		name, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		files[name] = file
	}
	open := func(path string) (io.ReadCloser, error) { return os.Open(files[path]) }
	from := importer.ForCompiler(token.NewFileSet(), "gc", open)
	var pkgs []*types.Package
	for _, path := range importable {
		pkg, err := from.Import(path)
		if err != nil {
			t.Fatal(err)
		}
		pkgs = append(pkgs, pkg)
	}
	surface := goSurface(pkgs, entries(t, lists(t, "go")...))
	keep(t, "go", pinned(surface, manualNames(t, root)), compatible(surface))
}

func TestGoSurfaceTellsBreakingChanges(t *testing.T) {
	const source = `package p
		const Max = 3
		type Node struct{ Name string "json:\"name\"" }
		type Source interface{ Read() }
		func (*Node) Store(key string) *store
		type store struct{}
		func (*store) List(...int) []item
		type item struct{ ID int }`
	describe := func(source string, listed []string) []string {
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, "p.go", source, 0)
		if err != nil {
			t.Fatal(err)
		}
		pkg, err := (&types.Config{IgnoreFuncBodies: true}).Check("heartbeat/p", fset, []*ast.File{file}, nil)
		if err != nil {
			t.Fatal(err)
		}
		return goSurface([]*types.Package{pkg}, listed)
	}
	listed := describe(source, nil)
	for _, c := range []struct {
		from, to         string
		breaks, unlisted bool
	}{
		{"store", "manager", false, false},
		{"item", "entry", false, false},
		{"key", "name", false, false},
		{"type Source ", "type Source = source; type source ", false, false},
		{"store", "Manager", false, true},
		{"const", "type A = Node; type B = item; const", false, true},
		{"ID int", "ID, More int", false, true},
		{"(*Node)", "(Node)", false, true},
		{"List", "list", true, false},
		{"ID int", "ID int; tags []string", true, false},
		{"ID int", "ID int64", true, true},
		{"...int", "[]int", true, true},
		{"Read()", "Read(); Close()", true, true},
		{"name", "title", true, true},
		{"name", "name,omitempty", true, true},
		{"= 3", "= 4", true, true},
	} {
		now := describe(strings.ReplaceAll(source, c.from, c.to), listed)
		breaks := slices.ContainsFunc(listed, func(entry string) bool { return compatible(now)(entry) != nil })
		unlisted := slices.ContainsFunc(now, func(entry string) bool { return !slices.Contains(listed, entry) })
		if breaks != c.breaks || unlisted != c.unlisted {
			t.Errorf("%+v: got breaks=%v unlisted=%v:\n%s", c, breaks, unlisted, strings.Join(now, "\n"))
		}
	}
}
