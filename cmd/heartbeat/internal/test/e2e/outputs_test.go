//go:build unix && system

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"heartbeat/simulator/testtier"
)

// addFields notes the path and type of each value in a JSON document.
func addFields(fields map[string]bool, path string, value any) {
	switch v := value.(type) {
	case map[string]any:
		for key, item := range v {
			addFields(fields, path+"."+key, item)
		}
	case []any:
		for _, item := range v {
			addFields(fields, path+"[]", item)
		}
	default:
		fields[fmt.Sprintf("%s %T", path, v)] = true
	}
}

// Package promises pins the Go types, including the embedded results. This pins the files that the commands write.
// New fields are allowed.
func TestSimulationOutputsKeepTheirFields(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	fields := map[string]bool{}
	for file, command := range map[string]string{
		"load":       "load --nodes 3,5 --duration 20s",
		"sweep":      "sweep crash --seeds 1-2 --vary nodes=4,5",
		"comparison": "compare crash --seeds 1-2 --set nodes=4 --arm swim --arm heartbeat",
	} {
		dir := t.TempDir()
		_, errs, code := heartbeat(t, nil, append(strings.Fields("simulate "+command), "--no-html", "--out", dir)...)
		data, err := os.ReadFile(dir + "/" + file + ".json")
		var document any
		if err == nil {
			err = json.Unmarshal(data, &document)
		}
		if err != nil || code != 0 {
			t.Fatalf("%s: exit code %d, %v\n%s", command, code, err, errs)
		}
		addFields(fields, file, document)
	}
	promised, err := os.ReadFile("../promises/testdata/old/0.5.0/simulate-fields.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(promised)) {
		if line[0] != '#' && !fields[strings.TrimSpace(line)] {
			t.Errorf("released, but gone or changed: %s", line)
		}
	}
}
