package live

import (
	"strings"
	"testing"

	"heartbeat/simulator/scenario"
)

// The kernel's rules would play a burst as independent loss, which fails nobody.
func TestBurstsAreRefused(t *testing.T) {
	for _, text := range []string{
		"network: {loss: 5%, burst: 1s}",
		"zones: {a: {nodes: n1, loss: 5%, burst: 1s}}",
		"timeline: [{at: 0s, for: 5s, link: {from: n1, to: all, loss: 5%, burst: 1s}}]",
	} {
		sc, err := scenario.Parse("test.yaml", []byte("version: 1\nname: test\ncluster: {nodes: 3}\n"+text), scenario.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if err := Check(sc); err == nil || !strings.Contains(err.Error(), "loss in bursts") {
			t.Errorf("%s: got %v", text, err)
		}
	}
}
