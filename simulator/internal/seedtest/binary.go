package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"heartbeat/simulator/internal/replay"
)

// memoryLimit bounds a test that allocates much within one instant of virtual time, or outside its bubble. A test that
// reaches the limit is collected as usual, and may not replay.
const memoryLimit = "GOMEMLIMIT=2GiB"

// noTests is how package testing tells the go command that the flags selected nothing.
const noTests = "testing: warning: no tests to run\n"

// binary is the test binary of the package in the working directory.
type binary struct {
	path    string
	flags   []string // from the go command, which writes those of package testing as -test.NAME=VALUE
	all     []string // tests, examples and fuzz targets
	virtual []string // the virtual-time tests that the flags may select

	mu     sync.Mutex // guards the fields below and standard output
	runs   int
	failed []string
}

func openBinary(path string, flags []string) (*binary, error) {
	listing, err := exec.Command(path, "-test.list=.").CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("cannot list the tests: %w\n%s", err, listing)
	}
	b := &binary{path: path, flags: flags}
	b.all = regexp.MustCompile(`(?m)^(Test|Example|Fuzz)\S*$`).FindAllString(string(listing), -1)
	virtual, err := virtualTests(".")
	if err != nil {
		return nil, err
	}
	pattern := b.flag("run")
	for _, test := range virtual {
		matches, _ := regexp.MatchString(pattern, test) // the binary rejects a bad pattern, and applies one for subtests
		if slices.Contains(b.all, test) && (matches || strings.Contains(pattern, "/")) {
			b.virtual = append(b.virtual, test)
		}
	}
	return b, nil
}

// flag returns the last value of a flag of package testing.
func (b *binary) flag(name string) string {
	for _, f := range slices.Backward(b.flags) {
		if value, ok := strings.CutPrefix(f, "-test."+name+"="); ok {
			return value
		}
	}
	return ""
}

// without returns a command that skips the given tests, so that the user's -run and -skip still apply.
func (b *binary) without(ctx context.Context, tests []string) *exec.Cmd {
	skip := "^(" + strings.Join(tests, "|") + ")$"
	if given := b.flag("skip"); given != "" {
		skip += "|" + given
	}
	cmd := exec.CommandContext(ctx, b.path, append(slices.Clone(b.flags), "-test.skip="+skip)...)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGQUIT) } // a test that hangs prints its stacks
	cmd.WaitDelay = time.Minute
	return cmd
}

func (b *binary) runInRealTime(ctx context.Context) {
	b.run(b.without(ctx, b.virtual), "real-time tests", "")
}

func (b *binary) runSeeded(ctx context.Context, test string, seed uint64) {
	if ctx.Err() != nil {
		return
	}
	cmd := b.without(ctx, slices.DeleteFunc(slices.Clone(b.all), func(name string) bool { return name == test }))
	cmd.Args = append(cmd.Args, "-test.parallel=1") // bubbles share one generator
	cmd.Env = slices.Concat(os.Environ(), replay.Env(seed), []string{memoryLimit})
	b.run(cmd, test, "replay with: "+b.replayCommand(test, seed)+"\n")
}

func (b *binary) run(cmd *exec.Cmd, name, advice string) {
	out, err := cmd.CombinedOutput()
	if err == nil && bytes.HasPrefix(out, []byte(noTests)) {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.runs++
	fmt.Printf("%s", bytes.TrimSuffix(out, []byte("PASS\n")))
	if err != nil {
		b.failed = append(b.failed, name)
		fmt.Printf("%s: %v\n%s", name, err, advice)
	}
}

func (b *binary) hasFailed(test string) bool { return slices.Contains(b.failed, test) }

// result ends the output as a test binary does.
func (b *binary) result() error {
	if len(b.failed) > 0 {
		return fmt.Errorf("failed: %s", strings.Join(b.failed, ", "))
	}
	if b.runs == 0 {
		fmt.Print(noTests)
	}
	fmt.Println("PASS")
	return nil
}

// replayCommand names the Go release, because each one schedules goroutines differently.
func (b *binary) replayCommand(test string, seed uint64) string {
	command := fmt.Sprintf("GOTOOLCHAIN=%s make replay PACKAGE=%s TEST=%s SEED=%d",
		strings.Fields(runtime.Version())[0], packagePath(), test, seed)
	relevant := slices.DeleteFunc(slices.Clone(b.flags), func(f string) bool {
		return strings.HasPrefix(f, "-test.") && !strings.HasPrefix(f, "-test.short")
	})
	if len(relevant) > 0 {
		command += " TESTFLAGS='" + strings.Join(relevant, " ") + "'"
	}
	return command
}

// packagePath returns the working directory as seen from the module's root.
func packagePath() string {
	dir, _ := os.Getwd()
	for root := dir; root != filepath.Dir(root); root = filepath.Dir(root) {
		if _, err := os.Stat(filepath.Join(root, "go.mod")); err == nil {
			return "." + strings.TrimPrefix(dir, root)
		}
	}
	return dir
}
