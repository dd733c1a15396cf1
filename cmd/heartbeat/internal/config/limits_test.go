package config

import (
	"fmt"
	"strings"
	"testing"
)

// Each unknown key is compared with all settings, so the reading must stop.
func TestProblemsAreBounded(t *testing.T) {
	var file strings.Builder
	for i := range 20_000 {
		fmt.Fprintf(&file, "unknown_%d: 1\n", i)
	}
	_, _, problems := parse("f.yaml", []byte(file.String()))
	lines := strings.Split((&Error{Problems: problems}).Error(), "\n")
	if len(problems) != maxProblems+1 || !strings.Contains(lines[0], "unknown_0") || !strings.Contains(lines[maxProblems], "more problems") {
		t.Errorf("%d problems, ending in %q", len(problems), lines[len(lines)-1])
	}
}
