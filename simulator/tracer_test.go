package simulator

import (
	"strings"
	"testing"
	"time"

	"heartbeat/simulator/engine"
	"heartbeat/simulator/oracle/trace"
)

// A story says of each client's session who was told to release it, and whether that was right.
func TestStoryTellsOfReleases(t *testing.T) {
	e, err := Parse("test", []byte(`version: 1
name: test
cluster: {nodes: 4, sessions: {each: 12}}
duration: 2m
timeline:
  - {at: 10s, kill: {node: n2, machine: true}}
`))
	if err != nil {
		t.Fatal(err)
	}
	plan, err := e.Scenario.Resolve(1)
	if err != nil {
		t.Fatal(err)
	}
	var written strings.Builder
	r := &recorder{experiment: e, trace: newTracer(&written, e.Scenario)}
	if err := r.Begin(plan, engine.Start{}); err != nil {
		t.Fatal(err)
	}
	const n1, n2, n3 = 0, 1, 2
	r.Released(5*time.Second, n3, n1, 7)
	for client := range 10 {
		r.Released(12*time.Second, []int{n1, n3}[client/5], n2, client)
	}
	r.Released(13*time.Second, n1, n2, 8)
	r.End(plan.End)
	if err := r.trace.close(); err != nil || r.err != nil {
		t.Fatal(err, r.err)
	}
	for node, want := range map[string]string{
		"n1": `5s                       n3 got the release of n1-7: wrong, because the client is connected and nothing kept n3 from knowing`,
		"n2": `12s                      n1 got the release of n2-0, n2-1, n2-2, n2-3, n2-4: correct, because the host failed
12s                      n3 got the release of n2-5, n2-6, n2-7, n2-8, n2-9: correct, because the host failed
13s                      n1 got the release of n2-8: duplicate, because n3 already got the release
2m0s                     no node got the release of n2-10, n2-11, although the host failed`,
	} {
		var story strings.Builder
		if err := trace.Story(&story, strings.NewReader(written.String()), node); err != nil || !strings.Contains(story.String(), want+"\n") {
			t.Errorf("%v\n%s", err, &story)
		}
	}
}
