package virtual

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/url"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip/transport/transporttest"
	"heartbeat/simulator/engine"
	"heartbeat/simulator/engine/virtual/bubble"
	"heartbeat/simulator/scenario"
)

// lookThrough plays a scenario behind a window. end ends it and returns its error.
func lookThrough(t *testing.T, speed float64, text string) (panes []Pane, end func() error) {
	t.Helper()
	sc, err := scenario.Parse("test.yaml", []byte(text), scenario.Options{})
	if err != nil {
		t.Fatal(err)
	}
	w := NewWindow(speed)
	stop, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	w.EndWith(stop)
	done := make(chan error, 1)
	go func() {
		done <- bubble.Run(t, func(ctx context.Context) error {
			return playThrough(ctx, w, sc, 1, &notes{t: t, changes: map[string]int{}, accused: map[string]int{}, load: make([]engine.Load, sc.Cluster.Nodes)})
		})
	}()
	return w.Panes(sc, 3), func() error { cancel(); return <-done }
}

// ask returns what a node says to a question, as JSON.
func ask(t *testing.T, p Pane, path string) (answer map[string]any, err error) {
	t.Helper()
	r, err := p.Get(t.Context(), path, nil, nil)
	if err != nil {
		return nil, err
	}
	defer r.Body.Close()
	return answer, json.NewDecoder(r.Body).Decode(&answer)
}

func TestWindow(t *testing.T) {
	panes, end := lookThrough(t, 50, `{version: 1, name: window, cluster: {nodes: 6}, network: {latency: 1ms}, duration: 1h, timeline: [{at: 5s, kill: {node: n3}}, {at: 5s, pause: {node: n6}, for: 50m}]}`)
	if len(panes) != 3 || panes[1].Address() != "n3" {
		t.Fatalf("%d panes, the second %s", len(panes), panes[1].Address())
	}
	began := time.Now()
	var truth struct {
		At, Begin time.Time
		Members   map[string]string
		Events    []struct{ What string }
	}
	transporttest.Eventually(t, "n3 is killed, and 20 s have passed", func() bool {
		r, err := panes[0].Get(t.Context(), "/v1/truth", nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Body.Close()
		if err := json.NewDecoder(r.Body).Decode(&truth); err != nil {
			t.Fatal(err)
		}
		return truth.Members["n3"] == "killed" && truth.At.Sub(truth.Begin) >= 20*time.Second
	})
	if took := time.Since(began); took < 300*time.Millisecond {
		t.Errorf("20 s passed in %v, which is more than 50 times as fast", took)
	}
	if truth.Members["n6"] != "frozen" || truth.Members["n1"] != "up" || len(truth.Events) != 2 || truth.Events[0].What != "kill n3" {
		t.Errorf("the truth is %+v", truth)
	}
	if _, err := ask(t, panes[1], "/v1/members"); err == nil {
		t.Error("a killed node answers")
	}
	if answer, err := ask(t, panes[0], "/v1/members/n3"); err != nil || answer["member"].(map[string]any)["state"] != "failed" {
		t.Errorf("n1 says of n3: %v, %v", answer, err)
	}
	stream, err := panes[0].Get(t.Context(), "/v1/events", url.Values{"vitals": {"1s"}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(stream.Body)
	for lines.Scan() && lines.Text() != "event: vitals" {
	}
	if !lines.Scan() || !strings.Contains(lines.Text(), `"n2":2`) {
		t.Errorf("the vitals of a simulated node are %q", lines.Text())
	}
	if err := end(); !errors.Is(err, context.Canceled) {
		t.Errorf("a run that is ended early: %v", err)
	}
	if _, err := io.Copy(io.Discard, stream.Body); err != nil {
		t.Errorf("the stream ends with %v", err)
	}
	if _, err := ask(t, panes[0], "/v1/members"); !errors.Is(err, errOver) {
		t.Errorf("after the end: %v", err)
	}
}

// Nobody has looked, so time stands still, and yet the run can be ended.
func TestWindowThatNobodyLooksThrough(t *testing.T) {
	_, end := lookThrough(t, 1, `{version: 1, name: window, cluster: {nodes: 2}, duration: 1h}`)
	if err := end(); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}
