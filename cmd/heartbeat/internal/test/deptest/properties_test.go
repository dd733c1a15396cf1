package deptest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestPropertiesHaveAFixedSeed(t *testing.T) {
	cmd := exec.Command("go", "list", "-tags=system", "-f", "{{.Dir}}\t{{.TestImports}}{{.XTestImports}}", module+"/...")
	cmd.Dir = root(t)
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	for line := range strings.Lines(string(out)) {
		dir, imports, _ := strings.Cut(line, "\t")
		if !strings.Contains(imports, "pgregory.net/rapid") {
			continue
		}
		file := filepath.Join(dir, "rapidseed_test.go")
		if source, _ := os.ReadFile(file); !strings.Contains(string(source), "testtier.FixPropertySeed()") {
			t.Errorf("%s must call testtier.FixPropertySeed in init, or a plain go test draws new cases", file)
		}
	}
}
