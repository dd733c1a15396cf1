//go:build linux

package main

import (
	"flag"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

// The examples of docs/dev/chaos.md run for minutes or hours. This test has make expand each of them, and validates the
// resulting flags as a run does.
func TestGuideExamplesAreValid(t *testing.T) {
	testtier.System(t)
	testtier.NeedProgram(t, "make")
	page, err := os.ReadFile("../../docs/dev/chaos.md")
	noError(t, err)
	blocks := codeBlock.FindAllStringSubmatch(string(page), -1)
	if len(blocks) != 1 {
		t.Fatalf("docs/dev/chaos.md has %d blocks of examples, not 1", len(blocks))
	}
	for example := range strings.Lines(blocks[0][2]) {
		t.Run("", func(t *testing.T) {
			t.Log(example)
			variables, ok := strings.CutPrefix(example, "sudo make chaos ")
			if !ok {
				t.Fatal("the example does not run make chaos")
			}
			dryRun := exec.CommandContext(t.Context(), "sh", "-c",
				"make --dry-run --no-print-directory --old-file=build chaos "+variables)
			dryRun.Dir, dryRun.Env = "../..", []string{"PATH=" + os.Getenv("PATH")}
			recipe, err := dryRun.Output()
			noError(t, err)
			_, arguments, ok := strings.Cut(string(recipe), " ./scripts/chaos ")
			if !ok {
				t.Fatalf("make would run:\n%s", recipe)
			}
			for _, variable := range regexp.MustCompile(`(\w+)="?([^\s"]+)`).FindAllStringSubmatch(variables, -1) {
				if !strings.Contains(arguments, variable[2]) {
					t.Errorf("make ignores %s", variable[1])
				}
			}

			flags := flag.NewFlagSet("chaos", flag.ContinueOnError)
			flags.Usage = func() {}
			flag.VisitAll(func(f *flag.Flag) {
				if !strings.HasPrefix(f.Name, "test.") {
					flags.Var(f.Value, f.Name, f.Usage)
					before := f.Value.String()
					t.Cleanup(func() { noError(t, f.Value.Set(before)) })
				}
			})
			noError(t, flags.Parse(strings.Fields(strings.NewReplacer("'", "", "\\\n", "").Replace(arguments))))
			if flags.NArg() > 0 {
				t.Errorf("unexpected arguments %q", flags.Args())
			}
			_, _, err = selection()
			noError(t, err)
		})
	}
}
