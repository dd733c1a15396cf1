//go:build system

package deptest

import (
	"os"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"

	"heartbeat/simulator/testtier"
)

// systems are those that the project is compiled for beside the one that tests run on.
// docs/start/install.md says what works where.
var systems = []string{"darwin/arm64", "freebsd/amd64", "linux/386", "linux/arm64", "windows/amd64"}

// Everything compiles on every system, its tests as well. Types are checked from the sources, which takes seconds where a build takes minutes.
func TestCompilesOnOtherSystems(t *testing.T) {
	testtier.System(t)
	for _, system := range systems {
		t.Run(system, func(t *testing.T) {
			goos, goarch, _ := strings.Cut(system, "/")
			loaded, err := packages.Load(&packages.Config{
				Mode: packages.NeedName | packages.NeedFiles | packages.NeedCompiledGoFiles | packages.NeedImports | packages.NeedDeps |
					packages.NeedTypes | packages.NeedTypesSizes,
				Dir:        root(t),
				Env:        append(os.Environ(), "GOOS="+goos, "GOARCH="+goarch, "CGO_ENABLED=0"),
				Tests:      true,
				BuildFlags: []string{"-tags=system"},
			}, "./...")
			if err != nil {
				t.Fatal(err)
			}
			if len(loaded) < 2 {
				t.Fatalf("%d packages were found", len(loaded))
			}
			told := make(map[string]bool) // a package is checked once more with its tests
			for _, p := range loaded {
				for _, e := range p.Errors {
					if text := e.Error(); !told[text] {
						told[text] = true
						t.Error(text)
					}
				}
			}
		})
	}
}
