//go:build system

package netns

import (
	"fmt"
	"testing"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/internal/wait"
	"heartbeat/simulator/testtier"
)

// n1's agent is down for longer than the grace, and its host does not answer n2.
func TestSessionsSurviveARestartBesideACutLink(t *testing.T) {
	testtier.System(t)
	sc := parse(t, `cluster: {nodes: 3, warmup: 0s, join: {within: 100ms}, settings: {sessions.grace: 4s}}
duration: 5m
timeline:
  - {at: 5s, for: 4m, link: {from: n2, to: n1, cut: true}}
  - {at: 6s, kill: {node: n1}}
  - {at: 20s, start: {node: n1}}`)
	plan, err := sc.Resolve(1)
	if err != nil {
		t.Fatal(err)
	}
	cluster := playInBackground(t, newEngine(t), sc, plan)
	const sessions = 30
	for i := range sessions {
		request := httpapi.SessionRequest{ID: fmt.Sprint(i), TTLMS: time.Hour.Milliseconds()}
		if _, err := cluster.API(0).OpenSession(t.Context(), request); err != nil {
			t.Fatal(err)
		}
	}
	for began, wasDown := time.Now(), false; ; _ = wait.Sleep(t.Context(), 250*time.Millisecond) {
		open, err := cluster.API(0).Sessions(t.Context())
		for _, replica := range []int{1, 2} {
			if got, err := cluster.API(replica).PendingReleases(t.Context(), 1); err != nil || len(got.Releases) > 0 {
				t.Fatalf("n%d has the releases %+v: %v", replica+1, got, err)
			}
		}
		if err != nil {
			wasDown = true
		} else if wasDown && len(open.Sessions) == sessions {
			return
		}
		if time.Since(began) > 2*time.Minute {
			t.Fatalf("n1 has %+v, want %d sessions after its restart: %v", open, sessions, err)
		}
	}
}
