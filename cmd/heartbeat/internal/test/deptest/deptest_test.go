// Package deptest holds the rules of who may import whom, each with its
// reason. They keep the core free of I/O, the engine replaceable and the agent
// free of test machinery.
package deptest

import (
	"bytes"
	"encoding/json"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const module = "heartbeat"

// internal is where the program's own packages live.
const internal = module + "/cmd/heartbeat/internal"

// usertext reads files and values as people write them. It knows nothing of
// nodes, so whoever must not import package gossip may still import it.
const usertext = module + "/gossip/usertext"

// clustertest has the tests of whole clusters and their harness. No rule about the library applies to it.
const clustertest = module + "/gossip/internal/clustertest"

type pkg struct {
	ImportPath string
	Imports    []string // direct
	Deps       []string // all, direct or not
	Standard   bool
}

// listed caches the result of list, because each call of the go command costs half a second.
var listed []pkg

// list returns the module's packages, without their tests and without clustertest. A package that imports clustertest
// links the simulator, which TestImports forbids.
func list(t *testing.T) []pkg {
	t.Helper()
	if listed != nil {
		return listed
	}
	cmd := exec.Command("go", "list", "-json=ImportPath,Imports,Deps,Standard", module+"/...")
	cmd.Dir = root(t)
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	var pkgs []pkg
	for dec := json.NewDecoder(bytes.NewReader(out)); ; {
		var p pkg
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		if !under(p.ImportPath, clustertest) {
			pkgs = append(pkgs, p)
		}
	}
	listed = pkgs
	return pkgs
}

// root is the module's directory.
func root(t *testing.T) string {
	t.Helper()
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
		if dir == filepath.Dir(dir) {
			t.Fatal("no go.mod above the test")
		}
		dir = filepath.Dir(dir)
	}
}

// under tells whether a package is the one named or below it.
func under(path string, trees ...string) bool {
	return slices.ContainsFunc(trees, func(tree string) bool {
		return path == tree || strings.HasPrefix(path, tree+"/")
	})
}

func std(path string) bool {
	return !strings.Contains(strings.SplitN(path, "/", 2)[0], ".") && !under(path, module)
}

// rule is one about who may import whom.
type rule struct {
	who    string
	reason string
	forbid func(path string) bool
	deep   bool // the rule is about everything that gets linked in
}

func TestImports(t *testing.T) {
	rules := []rule{
		{
			who: module + "/membership", deep: true,
			reason: "the core is pure, so that every rule can be tested with a clock in hand and no network",
			forbid: func(p string) bool {
				return !std(p) && !under(p, module+"/membership") || under(p, "net", "os", "log") && p != "net/netip"
			},
		},
		{
			who:    module + "/gossip",
			reason: "the library must be usable without the simulator and the program",
			forbid: func(p string) bool { return under(p, module+"/simulator", module+"/cmd", internal) },
			deep:   true,
		},
		{
			who: module + "/gossip/memberlist", deep: true,
			reason: "a program that switches from memberlist must not link the agent's dependencies",
			forbid: func(p string) bool {
				return p == module+"/gossip" || under(p, "go.etcd.io", "google.golang.org/protobuf", "github.com/prometheus")
			},
		},
		{
			who:    module + "/gossip/internal/services/service",
			reason: "who serves follows from what is known, so that the table of the rules can be tested without a network or a clock",
			forbid: func(p string) bool {
				return under(p, module) && !under(p, module+"/membership", module+"/gossip/internal/services/service", module+"/gossip/internal/base/pack") || under(p, "net", "os", "log") && p != "net/netip"
			},
			deep: true,
		},
		{
			who: module + "/gossip/internal/links/link", deep: true,
			reason: "conclusions about links follow from the reports alone, so that they can be tested without a network",
			forbid: func(p string) bool {
				pure := under(p, module+"/gossip/internal/incident", module+"/gossip/internal/base/cause",
					usertext+"/words", "net/netip")
				return !pure && (!std(p) || under(p, "net", "log"))
			},
		},
		{
			who:    module + "/gossip/internal/boards/board",
			reason: "which board is newer is decided without a clock, a network or a lock, so that a model can try every order",
			forbid: func(p string) bool {
				return !std(p) && p != module+"/gossip/wire" || under(p, "net", "os", "log", "sync")
			},
		},
		{
			who:    module + "/simulator/inject/kernelfault",
			reason: "faults are done to any network namespace, whoever lives in it",
			forbid: func(p string) bool { return under(p, module) && p != module+"/simulator/inject/kernelfault" },
			deep:   true,
		},
		{
			who:    module + "/simulator/inject/sidecar",
			reason: "the fault agent does as it is told by whoever holds its token, an engine or not, and stands beside every agent",
			forbid: func(p string) bool {
				return under(p, module+"/simulator", "testing") && !under(p, module+"/simulator/inject/sidecar", module+"/simulator/inject/kernelfault")
			},
			deep: true,
		},
		{
			who:    internal + "/discovery/services/health",
			reason: "what many looks at a service mean is decided with a clock in hand, and without looking",
			forbid: func(p string) bool { return !std(p) || under(p, "net", "os", "log") },
		},
		{
			who:    internal + "/diagnosis/tune",
			reason: "advice follows from recorded data alone, so its rules are tested without a cluster",
			forbid: func(p string) bool { return !std(p) && p != module+"/membership" || under(p, "net", "os", "log") },
		},
		{
			who:    internal + "/agent",
			reason: "the daemon must not carry the simulator or package testing",
			forbid: func(p string) bool { return under(p, module+"/simulator", "testing") },
			deep:   true,
		},
		{
			who:    module,
			reason: "the agent shares its binary with `fault partition`, and Compose's loader would cost it 3 MB of memory",
			forbid: func(p string) bool {
				const composeGo = "github.com/compose-spec/compose-go/v2"
				return under(p, composeGo) && !under(p, composeGo+"/dotenv", composeGo+"/template")
			},
		},
	}
	for _, who := range []string{"scenario", "oracle"} {
		rules = append(rules, rule{
			who: module + "/simulator/" + who, deep: true,
			reason: "the format and the judge must not share a mistake with the nodes",
			forbid: func(p string) bool { return under(p, module+"/gossip") && !under(p, usertext) },
		})
	}
	pkgs := list(t)
	for _, rule := range rules {
		for _, p := range pkgs {
			if !under(p.ImportPath, rule.who) {
				continue
			}
			imports := p.Imports
			if rule.deep {
				imports = p.Deps
			}
			for _, imp := range imports {
				// What the standard library imports is its own affair.
				if rule.forbid(imp) && (slices.Contains(p.Imports, imp) || !std(imp) || imp == "testing") {
					t.Errorf("%s imports %s, but %s", p.ImportPath, imp, rule.reason)
				}
			}
		}
	}
}

// enginesOwners are the packages that may import memberlist.
var enginesOwners = []string{
	module + "/gossip", module + "/gossip/transport", module + "/gossip/transport/transporttest",
	module + "/gossip/internal/swim", module + "/gossip/internal/swim/peers", module + "/gossip/internal/swim/tap",
	module + "/gossip/internal/keyring", module + "/gossip/internal/base/broadcast", module + "/simulator/engine/virtual/fabric", module + "/simulator/engine/virtual/internal/upstream",
	module + "/gossip/memberlist",
	module + "/scripts/overload",         // runs plain memberlist members beside the agents
	module + "/simulator/engine/virtual", // wraps the transport of a paused node
}

func TestOnlyTheEnginesOwnersImportIt(t *testing.T) {
	for _, p := range list(t) {
		if slices.Contains(p.Imports, "github.com/hashicorp/memberlist") && !slices.Contains(enginesOwners, p.ImportPath) {
			t.Errorf("%s imports memberlist, but only %v do: all others reach it through swim.Detector", p.ImportPath, enginesOwners)
		}
	}
}

func TestTopLevel(t *testing.T) {
	allowed := []string{"cmd", "gossip", "membership", "simulator", "scripts", "docs", "bin", "reports",
		"go.mod", "go.sum", "tools.mod", "tools.sum", "docker-compose.yml", "Dockerfile", "Makefile", "README.md", "ARCHITECTURE.md",
		"CONTRIBUTING.md", "CHANGELOG.md", "LICENSE"}
	entries, err := os.ReadDir(root(t))
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), ".") && !slices.Contains(allowed, e.Name()) {
			t.Errorf("%s stands at the top level, where a reader looks for the parts of the project", e.Name())
		}
	}
}

// What the rules of membership decide by must be taken in at a glance.
func TestStructsOfTheCore(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(root(t), "membership", "*.go"))
	if err != nil || len(files) == 0 {
		t.Fatalf("%d files: %v", len(files), err)
	}
	structs := 0
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if s, ok := n.(*ast.StructType); ok {
				structs++
				if fields := s.Fields.NumFields(); fields > 15 {
					t.Errorf("%s: a struct has %d fields: group those that change together", name, fields)
				}
			}
			return true
		})
	}
	if structs < 20 {
		t.Errorf("only %d structs were found", structs)
	}
}
