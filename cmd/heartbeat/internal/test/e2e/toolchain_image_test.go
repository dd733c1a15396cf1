//go:build unix && system

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// toolchainImage imports the installed Go toolchain as a stand-in for the golang image, so that no test pulls one. It
// includes the modules and the compiled packages that the Dockerfile needs, which keeps the build offline and short.
func toolchainImage(t *testing.T) string {
	p := project{t: t, root: repository(t), env: []string{"CGO_ENABLED=0", "GOFLAGS=-trimpath -buildvcs=false -gcflags=all=-dwarf=false"}}
	goEnv := func(name string) string { return strings.TrimSpace(p.must(time.Minute, "go", "env", name)) }
	root, modules, cache := goEnv("GOROOT"), goEnv("GOMODCACHE"), goEnv("GOCACHE")
	files := map[string]bool{}
	add := func(pattern string) {
		matches, _ := filepath.Glob(pattern)
		for _, path := range matches {
			if !strings.HasSuffix(path, "_test.go") && !strings.HasPrefix(path, p.root+"/") {
				files[path] = true
			}
		}
	}
	const inputs = "{{.Export}}\n{{.Dir}}/*\n{{range .EmbedFiles}}{{$.Dir}}/{{.}}\n{{end}}" +
		"{{with .Module}}{{.Dir}}/*\n{{.GoMod}}{{end}}"
	listing := p.must(10*time.Minute, "go", "list", "-deps", "-export", "-f", inputs, "./cmd/heartbeat", "./scripts/licenses")
	// The Dockerfile also downloads the other modules of go.mod. Their archives and empty directories satisfy it.
	downloads := p.must(10*time.Minute, "go", "mod", "download", "-json")
	for decoder := json.NewDecoder(strings.NewReader(downloads)); decoder.More(); {
		var module struct{ Dir, GoMod string }
		if err := decoder.Decode(&module); err != nil {
			t.Fatal(err)
		}
		listing += "\n" + module.Dir + "\n" + module.GoMod
	}
	for pattern := range strings.SplitSeq(listing, "\n") {
		if version, ok := strings.CutSuffix(pattern, ".mod"); ok {
			pattern = version + ".*"
		}
		add(pattern)
	}
	for _, pattern := range []string{"*", "bin/go", "pkg/include/*", "pkg/tool/*/*", "src/go.mod", "src/vendor/modules.txt", "src/runtime/cgo/*"} {
		add(filepath.Join(root, pattern))
	}
	// `go mod download` loads the go.mod of every module in the graph, including those that only tests import.
	if err := filepath.WalkDir(filepath.Join(modules, "cache", "download"), func(path string, _ os.DirEntry, err error) error {
		if strings.HasSuffix(path, ".mod") {
			files[path] = true
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	// An action's entry in the build cache names its output in the third field. A miss only costs time.
	actions, _ := filepath.Glob(filepath.Join(cache, "*", "*-a"))
	for _, path := range actions {
		entry, _ := os.ReadFile(path)
		if f := strings.Fields(string(entry)); len(f) > 3 && files[filepath.Join(cache, f[2][:2], f[2]+"-d")] {
			files[path] = true
		}
	}
	list, names := filepath.Join(t.TempDir(), "files"), []string{"/tmp"}
	for path := range files {
		names = append(names, path)
	}
	if err := os.WriteFile(list, []byte(strings.Join(names, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	image := fmt.Sprint("heartbeat-toolchain:", os.Getpid())
	env := fmt.Sprintf("ENV PATH=%s/bin GOMODCACHE=%s GOCACHE=%s GOPROXY=off GOTOOLCHAIN=local", root, modules, cache)
	p.must(10*time.Minute, "bash", "-o", "pipefail", "-c", `tar -ch --no-recursion -T "$0" | docker import -c "$1" -c "LABEL $2=" - "$2"`, list, env, image)
	t.Cleanup(func() { // the build stages inherit the label
		stages := strings.Fields(p.must(time.Minute, "docker", "images", "-q", "--filter", "dangling=true", "--filter", "label="+image))
		p.must(3*time.Minute, append(append([]string{"docker", "rmi"}, stages...), image)...)
	})
	return image
}
