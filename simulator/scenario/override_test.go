package scenario

import (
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
	got := [...]time.Duration{s.Timeline[0].For, s.Timeline[1].At, s.Duration, s.BriefOutage}
	if want := [...]time.Duration{43 * time.Second, 50 * time.Second, 70 * time.Second, 43 * time.Second}; got != want {
		t.Errorf("duration, next step, end and brief outage are %v, want %v", got, want)
	}
}
