// Mutations builds heartbeat with each patch in scripts/mutations/patches, and fails unless chaos catches every one.
// With -agents, the simulation of whole agents must catch those in the subdirectory agents. Arguments select patches by
// name or by path. docs/dev/chaos.md and docs/dev/agent-simulation.md describe its use.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	patches      = "scripts/mutations/patches"
	agentPatches = patches + "/agents"
)

var (
	goCommand  = flag.String("go", "go", "the go `command`")
	parallel   = flag.Int("parallel", 2, "how many runs share the machine; each needs about half a core")
	limit      = flag.Duration("limit", 40*time.Minute, "how long chaos may take to catch a mutation")
	chaosFlags = flag.String("chaos", "", "space-separated `flags` for chaos, such as -seed=7")
	agents     = flag.Bool("agents", false, "use the simulation of whole agents instead of chaos")
	cpuLimit   = flag.Duration("cpu", 2*time.Minute, "with -agents, the CPU time in which a mutation must be caught")
	savedPlans = flag.Bool("saved", true, "with -agents, run the saved plans before the search")
	firstSeed  = flag.Uint64("seed", 0, "with -agents, the first seed of the search; 0 draws one")
	reports    = flag.String("out", "reports/mutations", "`directory` for the logs")
)

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, flag.Args())
	if stop(); err != nil {
		fmt.Println("mutations: FAIL:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, names []string) error {
	if *parallel < 1 {
		return errors.New("-parallel must be at least 1")
	}
	judge, dir, prepare := "chaos", patches, prepareChaos
	if *agents {
		judge, dir, prepare = "the simulation", agentPatches, prepareSimulation
	}
	mutations, err := choose(dir, names)
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "mutations")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	try, err := prepare(ctx, work)
	if err := errors.Join(err, os.MkdirAll(*reports, 0o755)); err != nil {
		return err
	}
	var mu sync.Mutex
	var missed []string
	var runs sync.WaitGroup
	slots := make(chan struct{}, *parallel)
	for _, m := range mutations {
		if slots <- struct{}{}; ctx.Err() != nil {
			break
		}
		runs.Go(func() {
			defer func() { <-slots }()
			dir := filepath.Join(work, m.name+".d")
			defer os.RemoveAll(dir)
			result, err := try(ctx, m, dir)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				result, missed = "NOT CAUGHT: "+err.Error(), append(missed, m.name)
			}
			fmt.Printf("%s: %s\n", m.name, result)
		})
	}
	runs.Wait()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if len(missed) > 0 {
		return fmt.Errorf("%s did not catch %s; logs are in %s", judge, strings.Join(missed, ", "), *reports)
	}
	fmt.Printf("mutations: PASS: %s caught %d of %[2]d\n", judge, len(mutations))
	return nil
}

// trial builds a mutation in a new directory, runs it, and returns how it was caught.
type trial func(ctx context.Context, m *mutation, dir string) (string, error)

// choose reads the named patches, or all in dir, and checks that they apply before any time is spent on a run.
func choose(dir string, names []string) (mutations []*mutation, err error) {
	if len(names) == 0 {
		if names, _ = filepath.Glob(dir + "/*.patch"); len(names) == 0 {
			return nil, errors.New("found no patch in " + dir + "; run this from the repository's root")
		}
	}
	for _, path := range names {
		if filepath.Ext(path) == "" {
			path = filepath.Join(dir, path+".patch")
		}
		m, err := readMutation(path)
		if err == nil {
			_, err = m.apply(".")
		}
		if err != nil {
			return nil, err
		}
		mutations = append(mutations, m)
	}
	return mutations, nil
}

func build(ctx context.Context, command string, args ...string) error {
	if output, err := exec.CommandContext(ctx, command, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("cannot build: %w\n%s", err, output)
	}
	return nil
}

// overlay is the file that the go command's flag -overlay takes.
type overlay struct{ Replace map[string]string }

// writeOverlay creates dir with the mutated files, and returns the path of an overlay that adds them to base.
func (m *mutation) writeOverlay(dir string, base overlay) (string, error) {
	files, err := m.apply(".")
	if err := errors.Join(err, os.Mkdir(dir, 0o755)); err != nil {
		return "", err
	}
	replace := map[string]string{}
	maps.Copy(replace, base.Replace)
	for path, text := range files {
		replace[path] = filepath.Join(dir, fmt.Sprint(len(replace), ".go"))
		if err := os.WriteFile(replace[path], []byte(text), 0o644); err != nil {
			return "", err
		}
	}
	path := filepath.Join(dir, "overlay.json")
	text, err := json.Marshal(overlay{replace})
	return path, errors.Join(err, os.WriteFile(path, text, 0o644))
}
