package promises

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"iter"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// syntax visits the source of the program's packages whose import path contains part. It serves to discover names
// that the program has no way to enumerate.
func syntax(t *testing.T, part string) iter.Seq[ast.Node] {
	t.Helper()
	const format = `{{if and .Module .Module.Main}}{{.ImportPath}} {{.Dir}}{{end}}`
	var files []*ast.File
	for line := range strings.Lines(run(t, repository(t), "go", "list", "-deps", "-f", format, "./cmd/heartbeat")) {
		pkg, dir, _ := strings.Cut(strings.TrimSpace(line), " ")
		if !strings.Contains(pkg, part) {
			continue
		}
		for _, name := range glob(t, dir, "*.go") {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			files = append(files, file)
		}
	}
	return func(yield func(ast.Node) bool) {
		for _, file := range files {
			for node := range ast.Preorder(file) {
				if !yield(node) {
					return
				}
			}
		}
	}
}

// literal returns the value of a string literal, and "" for any other node.
func literal(node ast.Node) string {
	if lit, ok := node.(*ast.BasicLit); ok && lit != nil && lit.Kind == token.STRING {
		text, _ := strconv.Unquote(lit.Value) // the parser has checked it
		return text
	}
	return ""
}

// literals returns the distinct string literals that match the pattern as a whole, sorted.
func literals(nodes iter.Seq[ast.Node], pattern string) []string {
	form := regexp.MustCompile("^(" + pattern + ")$")
	var found []string
	for node := range nodes {
		if text := literal(node); form.MatchString(text) {
			found = append(found, text)
		}
	}
	return distinct(found)
}

func distinct(lines []string) []string { return slices.Compact(slices.Sorted(slices.Values(lines))) }

func glob(t *testing.T, pattern ...string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(pattern...))
	if err != nil {
		t.Fatal(err)
	}
	return files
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
