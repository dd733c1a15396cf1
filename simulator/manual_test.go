package simulator_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"heartbeat/simulator"
)

// The example of docs/simulate/scenarios.md.
func TestOurSettings(t *testing.T) {
	exp, err := simulator.Load("testdata/our-cluster.yaml", []string{"probe.interval=500ms"})
	if err != nil {
		t.Fatal(err)
	}
	res, err := simulator.Run(t.Context(), exp, simulator.Options{T: t})
	if err != nil {
		t.Fatal(err)
	}
	for _, check := range res.Checks {
		if !check.Holds {
			t.Errorf("%s: %s", check.Expected, check.Text)
		}
	}
}

func TestManualShowsCodeThatRuns(t *testing.T) {
	manual, err := os.ReadFile("../docs/simulate/scenarios.md")
	if err != nil {
		t.Fatal(err)
	}
	here, err := os.ReadFile("manual_test.go")
	if err != nil {
		t.Fatal(err)
	}
	examples := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(string(manual), -1)
	if len(examples) == 0 {
		t.Error("docs/simulate/scenarios.md has no example in Go")
	}
	for _, example := range examples {
		if !strings.Contains(string(here), example[1]) {
			t.Errorf("this example of docs/simulate/scenarios.md is not among the tests of this file:\n%s", example[1])
		}
	}
}
