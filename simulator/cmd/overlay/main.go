// Command overlay writes the edits of Go's runtime that make virtual time replay exactly into DIR, and runs a go
// command with them:
//
//	HEARTBEAT_REPLAY_SEED=7 GOMAXPROCS=1 GOGC=off go run heartbeat/simulator/cmd/overlay DIR test -count=1 .
//
// Without a go command, it prints the file to pass to -overlay. That form needs a toolchain outside the module cache.
// The exit status is 3 if the edits do not fit this Go release.
//
// With GOGC=off, garbage is collected between instants of virtual time, where that changes no result.
//
// Code that ranges over a map with pointers as keys still depends on heap addresses, and does not replay.
//
// The edited runtime has fixed hash seeds, and no time slicing with GOGC=off. Never build an agent or any other server
// with it.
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

// replaying is a condition in the runtime. With the collector on nothing replays, so real-time tests keep the usual
// time slices.
const replaying = "(gcController.gcPercent.Load() < 0)"

// heapGoal is the size of the heap at which garbage is collected. A small heap may double. A large one fills much of
// the machine, so it may grow by 1 GiB or by a quarter.
const heapGoal = "gcController.heapMarked + min(gcController.heapMarked+16<<20, max(1<<30, gcController.heapMarked/4))"

var edits = append(replayEdits, processEdits...)

var replayEdits = []edit{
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
	// Goroutines outside the bubble become runnable by real time, so they wait in the global queue. In the local one
	// they would displace the goroutine that runs next, and shift the point at which a full queue spills.
	prepend("runtime/proc.go", "func runqput(pp *p, gp *g, next bool) {",
		"if gp.bubble == nil && "+replaying+" { lock(&sched.lock); globrunqput(gp); unlock(&sched.lock); return }"),
	{"runtime/proc.go", "if pp == nil {\n\t\tn := q.size\n", "if pp == nil || " + replaying + " {\n\t\tn := q.size\n"},
	// Neither a time slice nor a slow system call lets another goroutine run.
	{"runtime/proc.go", "pd.schedwhen+forcePreemptNS <= now {", "!" + replaying + " && pd.schedwhen+forcePreemptNS <= now {"},
	{"runtime/proc.go", "; !sysretake && int64(pd.syscalltick)", "; thread.gp.bubble != nil || !sysretake && int64(pd.syscalltick)"},
	// The collector's goroutines advance schedtick unpredictably, so the global queue waits for the local one to empty.
	{"runtime/proc.go", "if pp.schedtick%61 == 0 &&",
		"if (runqempty(pp) || !" + replaying + " && pp.schedtick%61 == 0) &&"},
	// Garbage is collected while the whole bubble is blocked. The moment follows the heap, so it must leave no trace:
	// pools keep their items. Goroutines outside the bubble get their turn then too, or a test could not time out.
	{"runtime/synctest.go", "waitReasonSynctestRun, traceBlockSynctest, 0)\n", "waitReasonSynctestRun, traceBlockSynctest, 0); if " +
		replaying + " && gcController.heapLive.Load() > " + heapGoal +
		" { gp.bubble = nil; GC(); gp.bubble = bubble }; if " + replaying + " && !sched.runq.empty() { Gosched() }\n"},
	{"runtime/mgc.go", "if poolcleanup != nil {", "if poolcleanup != nil && !" + replaying + " {"},
	// crypto/rand, from which Raft draws its election timeouts. With one P and no time slices, it needs no lock.
	{"testing/synctest/synctest.go", "\t\"testing\"\n", `crand "crypto/rand"; "math/rand/v2"; "os"; "testing"` + "\n"},
	{"testing/synctest/synctest.go", "\nfunc Wait() {", "\nfunc init() { var key [32]byte; " +
		`if copy(key[:], os.Getenv("` + replay.SeedVariable + `")) > 0 && os.Getenv("GOMAXPROCS") == "1" ` +
		"{ crand.Reader = rand.NewChaCha8(key) } }; func Wait() {"},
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
		fmt.Fprintln(os.Stderr, "usage: overlay [-go COMMAND] DIR [build|test|run ARGUMENTS...]\n"+
			"Writes DIR/overlay.json and runs the go command with it. Without a command, prints the file's path.")
	}
	if flag.Parse(); flag.NArg() == 0 {
		flag.Usage()
		os.Exit(2)
	}
	if err := run(*goCommand, flag.Arg(0), flag.Args()[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "overlay:", err)
		if errors.Is(err, errMismatch) {
			os.Exit(3)
		}
		os.Exit(1)
	}
}

func run(goCommand, dir string, args []string) error {
	out, err := exec.Command(goCommand, "env", "-json", "GOROOT", "GOMODCACHE", "GOVERSION").Output()
	var env struct{ GOROOT, GOMODCACHE, GOVERSION string }
	if err = cmp.Or(err, json.Unmarshal(out, &env)); err != nil {
		return fmt.Errorf("cannot run %s env: %w", goCommand, err)
	}
	root, environment := env.GOROOT, os.Environ()
	if env.GOMODCACHE != "" && strings.HasPrefix(root, env.GOMODCACHE+string(filepath.Separator)) {
		if len(args) == 0 {
			return fmt.Errorf("%s was downloaded into the module cache, where Go allows no overlay: put the go "+
				"command's arguments after the directory, as in `overlay %s test .`", env.GOVERSION, dir)
		}
		if root, err = linkToolchain(root, dir); err != nil {
			return err
		}
		goCommand = filepath.Join(root, "bin", "go")
		environment = append(environment, "GOROOT="+root, "GOTOOLCHAIN=local")
	}
	path, err := write(filepath.Join(root, "src"), dir)
	if errors.Is(err, errMismatch) {
		return fmt.Errorf("%s is not supported, use Go 1.27: %w", env.GOVERSION, err)
	} else if err != nil {
		return err
	}
	if len(args) == 0 {
		fmt.Println(path)
		return nil
	}
	cmd := exec.Command(goCommand, append([]string{args[0], "-overlay", path}, args[1:]...)...)
	cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = environment, os.Stdin, os.Stdout, os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("go %s: %w", args[0], err)
	}
	return nil
}

// linkToolchain gives a downloaded toolchain a path in dir, because an overlay may not name files in the module cache.
// The toolchain itself is not changed.
func linkToolchain(root, dir string) (string, error) {
	link, err := filepath.Abs(filepath.Join(dir, "_goroot")) // the underscore hides it from ./...
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return "", err
	}
	if err := os.Remove(link); err != nil && !errors.Is(err, os.ErrNotExist) {
		return "", err
	}
	return link, os.Symlink(root, link)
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
		// Not .go, so that dir is no package of the user's module.
		path := filepath.Join(dir, strings.ReplaceAll(name, "/", "_")+".txt")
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
