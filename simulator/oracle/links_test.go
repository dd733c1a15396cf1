package oracle

import (
	"strings"
	"testing"
	"time"

	"heartbeat/simulator/scenario"
)

func TestJudgeLinks(t *testing.T) {
	sc, err := scenario.Parse("t.yaml", []byte(`
version: 1
name: t
cluster: {nodes: 4}
timeline:
  - {at: 1s, for: 2s, link: {from: n3, to: n1, cut: true}}
  - {at: 5s, for: 60s, link: {from: n1, to: n2, cut: true}}
  - {at: 5s, for: 60s, link: {from: n2, to: n3, loss: 30%}}
  - {at: 9s, kill: {node: n4}}
`), scenario.Options{})
	if err != nil {
		t.Fatal(err)
	}
	plan, err := sc.Resolve(1)
	if err != nil {
		t.Fatal(err)
	}
	l := JudgeLinks(plan, []LinkReport{
		{2 * time.Second, 2, "n1", "one-way", "out"}, {9 * time.Second, 2, "n1", "ok", ""},
		{20 * time.Second, 1, "n1", "one-way", "in"}, {70 * time.Second, 1, "n1", "ok", ""},
	})
	if got, want := strings.Join(l.True, " "), ".x.- ..l- ...- ----"; got != want || l.At != 65 {
		t.Errorf("true at %v: %s, want %s", l.At, got, want)
	}
	if got, want := strings.Join(l.Reported, " "), ".x.- ...- ...- ----"; got != want {
		t.Errorf("reported: %s, want %s", got, want)
	}
}
