package scenario

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestSetChangesTheDurationOfAFault(t *testing.T) {
	s, err := Parse("test.yaml", []byte(`version: 1
name: test
cluster: {nodes: 4}
duration: 30s
timeline:
  - {at: 5s, for: 3s, partition: {shape: halves}}
  - {at: 10s, for: 5s, pause: {node: n1}}
`), Options{})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Set("for", "1s"); err == nil || !strings.Contains(err.Error(), "timeline[0].for or timeline[1].for") {
		t.Errorf("an ambiguous key: %v", err)
	}
	if err := s.Set("timeline[0].for", "43s"); err != nil {
		t.Fatal(err)
	}
	got := [...]time.Duration{s.Timeline[0].For.Max, s.Timeline[1].At, s.Duration, s.BriefOutage}
	if want := [...]time.Duration{43 * time.Second, 10 * time.Second, 70 * time.Second, 0}; got != want {
		t.Errorf("duration, next step, end and brief outage are %v, want %v", got, want)
	}
}

func TestAnOverrideEqualsTheSameEdit(t *testing.T) {
	const file = `version: 1
name: test
cluster: {nodes: 9, services: {web: b}}
zones: {a: {nodes: rest, latency: 7ms}, own: {nodes: n2}, two: {nodes: 2}, b: {nodes: rest}}
duration: 50s
timeline:
  - {at: 5s, for: 3s, link: {from: a, to: b, loss: 10%}}
  - {at: 10s, kill: n5}
expect: [false_positives: 0, converged: 10s]
`
	parse := func(text string) *Scenario {
		s, err := Parse("test.yaml", []byte(text), Options{})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	set, text := parse(file), file
	for _, c := range []struct{ key, from, to string }{
		{"for", "3s", "8s"}, {"link.loss", "10%", "30%"}, {"zones.a.latency", "7ms", "20ms"},
		{"timeline[1].kill.nodes", "n5", "b"}, {"nodes", "9", "20"},
	} {
		if err := set.Set(c.key, c.to); err != nil {
			t.Fatal(err)
		}
		text = strings.Replace(text, c.from, c.to, 1)
		var got, want strings.Builder
		if err := errors.Join(Explain(&got, set), Explain(&want, parse(text))); err != nil || got.String() != want.String() {
			t.Errorf("%s: %v\n%s\nwant\n%s", c.key, err, &got, &want)
		}
	}
	if a, b := set.Zones["a"].Nodes.String(), set.Zones["b"].Nodes.String(); a != "n1, n3..n9" || b != "n12..n20" {
		t.Errorf("the zones are %s and %s", a, b)
	}
}

func TestBuiltinsAcceptLargerClusters(t *testing.T) {
	for _, b := range Builtins() {
		for _, nodes := range []string{"10", "61", "1000"} {
			s, err := load(b.Name, Options{Detectors: []string{"verdicts", Upstream}})
			if err == nil {
				err = errors.Join(s.Set("nodes", nodes), s.Validate())
			}
			if err != nil {
				t.Errorf("%s with %s nodes: %v", b.Name, nodes, err)
			}
		}
	}
}
