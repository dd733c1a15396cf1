// Command overlay writes the edits of Go's runtime that make virtual time replay exactly, and prints the file to pass
// to -overlay:
//
//	overlay=$(go run heartbeat/simulator/cmd/overlay DIR)
//	HEARTBEAT_REPLAY_SEED=7 GOMAXPROCS=1 GOGC=off go test -overlay "$overlay" -count=1 .
//
// Code that ranges over a map with pointers as keys still depends on heap addresses, and does not replay.
//
// The edited runtime has fixed hash seeds and no time slicing. Never build an agent or any other server with it.
package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"heartbeat/simulator/internal/replay"
)

// edit replaces text that occurs once in a file of the standard library. It stays on its line, so stack traces match
// the installed source.
type edit struct{ file, old, new string }

// state is the generator of all bubbles. The runtime clears this seed at startup and does not use it again.
const state = "(*uint64)(unsafe.Pointer(&globalRand.seed))"

var edits = []edit{
	// The keys of the hash functions.
	{"runtime/rand.go", "\tglobalRand.state.Init(*seed)\n", "\t*seed = [32]byte{1}; globalRand.state.Init(*seed)\n"},
	// math/rand and the order of maps: SplitMix64, seeded when a bubble begins. The main goroutine has a stream of its
	// own for package-level maps and seeds, because its thread's stream also depends on when other threads start.
	{"runtime/rand.go", "func rand() uint64 {\n", "func rand() uint64 { if gp := getg(); gp.bubble != nil || gp.goid == 1 { s := " +
		state + "; if gp.bubble == nil { s = (*uint64)(unsafe.Pointer(&globalRand.seed[8])) }" +
		"; *s += 0x9e3779b97f4a7c15; z := (*s ^ *s>>30) * 0xbf58476d1ce4e5b9; z = (z ^ z>>27) * 0x94d049bb133111eb; " +
		"return z ^ z>>31 }\n"},
	{"runtime/synctest.go", "\tbubble.now = synctestBaseTime\n", "\tbubble.now = synctestBaseTime; s := " + state +
		`; *s = 0; for _, c := range gogetenv("` + replay.SeedVariable + `") { *s = *s*10 + uint64(c-'0') }` + "\n"},
	// The choice among ready channels, and among timers that are due together.
	{"runtime/select.go", "j := cheaprandn(uint32(norder + 1))", "j := randn(uint32(norder + 1))"},
	{"runtime/time.go", "t.rand = cheaprand()", "t.rand = uint32(rand())"},
	// A select arms its timers in the order of polling. The order of locking follows heap addresses.
	{"runtime/select.go", "\t\t\tblockTimerChan(c)\n", "\n"},
	{"runtime/select.go", "\t// wait for someone to wake us up\n",
		"\tfor _, i := range pollorder { if c := scases[i].c; c.timer != nil { blockTimerChan(c) } }\n"},
	// The scavenger wakes by real time. It would shift the point at which a full run queue spills.
	{"runtime/mgcscavenge.go", "func (s *scavengerState) wake() {\n", "func (s *scavengerState) wake() { return\n"},
	// Neither a time slice nor a slow system call lets another goroutine run.
	{"runtime/proc.go", "pd.schedwhen+forcePreemptNS <= now {", "pd.schedwhen+forcePreemptNS<<20 <= now {"},
	{"runtime/proc.go", "; !sysretake && int64(pd.syscalltick)", "; thread.gp.bubble != nil || !sysretake && int64(pd.syscalltick)"},
	// The collector's goroutines advance schedtick unpredictably, so the global queue waits for the local one to empty.
	{"runtime/proc.go", "if pp.schedtick%61 == 0 &&", "if runqempty(pp) &&"},
	// A mutex enters starvation mode by virtual time.
	{"runtime/sema.go", "func internal_sync_nanotime() int64 {\n",
		"func internal_sync_nanotime() int64 { if b := getg().bubble; b != nil { return b.now }\n"},
	// A context cancels its children in the order of their creation. Its map of pointers would follow heap addresses.
	{"context/context.go", "\t\"sync\"\n", "\t\"maps\"; \"slices\"; \"sync\"\n"},
	{"context/context.go", "children map[canceler]struct{}", "added int; children map[canceler]int"},
	{"context/context.go", "make(map[canceler]struct{})", "make(map[canceler]int)"},
	{"context/context.go", "p.children[child] = struct{}{}", "p.added++; p.children[child] = p.added"},
	{"context/context.go", "for child := range c.children {", "for _, child := range slices.SortedFunc(maps.Keys(c.children), " +
		"func(a, b canceler) int { return c.children[a] - c.children[b] }) {"},
	// An IPv4 address contains a pointer, which must not be into the heap if the address is the key of a map.
	{"net/netip/netip.go", "\t\"unique\"\n", "\t\"unique\"; \"unsafe\"\n"},
	{"net/netip/netip.go", "= unique.Make(addrDetail{})",
		"= *(*unique.Handle[addrDetail])(unsafe.Pointer(&z4Pointer)); z4Pointer = &z4Detail; z4Detail addrDetail"},
	{"runtime/extern.go", "\treturn buildVersion\n", "\treturn buildVersion + \"" + replay.VersionSuffix + "\"\n"},
}

func main() {
	goCommand := flag.String("go", "go", "the go `command` that will build with the overlay")
	flag.Usage = func() {
		fmt.Fprintln(os.Stderr, "usage: overlay [-go COMMAND] DIR\nWrites DIR/overlay.json for go build -overlay, and prints its path.")
	}
	if flag.Parse(); flag.NArg() != 1 {
		flag.Usage()
		os.Exit(2)
	}
	path, err := run(*goCommand, flag.Arg(0))
	if err != nil {
		fmt.Fprintln(os.Stderr, "overlay:", err)
		os.Exit(1)
	}
	fmt.Println(path)
}

func run(goCommand, dir string) (string, error) {
	out, err := exec.Command(goCommand, "env", "-json", "GOROOT", "GOMODCACHE", "GOVERSION").Output()
	var env struct{ GOROOT, GOMODCACHE, GOVERSION string }
	if err = cmp.Or(err, json.Unmarshal(out, &env)); err != nil {
		return "", fmt.Errorf("cannot run %s env: %w", goCommand, err)
	}
	if env.GOMODCACHE != "" && strings.HasPrefix(env.GOROOT, env.GOMODCACHE+string(filepath.Separator)) {
		return "", fmt.Errorf("%s was downloaded into the module cache, where Go allows no overlay: install it from "+
			"https://go.dev/dl, or copy %s elsewhere and use its bin/go", env.GOVERSION, env.GOROOT)
	}
	path, err := write(filepath.Join(env.GOROOT, "src"), dir)
	if errors.Is(err, errMismatch) {
		err = fmt.Errorf("%s is not supported, use Go 1.26: %w", env.GOVERSION, err)
	}
	return path, err
}

var errMismatch = errors.New("its runtime differs")

// write puts edited copies of the files in src into dir. It writes nothing unless every edit applies.
func write(src, dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	edited := map[string][]byte{}
	for _, e := range edits {
		text, ok := edited[e.file]
		if !ok {
			if text, err = os.ReadFile(filepath.Join(src, e.file)); err != nil {
				return "", fmt.Errorf("%w: %w", errMismatch, err)
			}
		}
		if n := bytes.Count(text, []byte(e.old)); n != 1 {
			return "", fmt.Errorf("%w: %s has %q %d times instead of once", errMismatch, e.file, e.old, n)
		}
		edited[e.file] = bytes.Replace(text, []byte(e.old), []byte(e.new), 1)
	}
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return "", err
	}
	replace := map[string]string{}
	for name, text := range edited {
		path := filepath.Join(dir, filepath.Base(name)+".txt") // not .go, so that dir is no package of the user's module
		if err := os.WriteFile(path, text, 0o666); err != nil {
			return "", err
		}
		replace[filepath.Join(src, name)] = path
	}
	data, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "overlay.json")
	return path, os.WriteFile(path, data, 0o666)
}
