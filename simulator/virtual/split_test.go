package virtual

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
	"heartbeat/membership"
	"heartbeat/simulator/testtier"
)

func TestMemberReturnsFromASplitWithItsCurrentTags(t *testing.T) {
	testtier.System(t)
	for _, tc := range []struct {
		name         string
		change, heal time.Duration
	}{
		{"before any suspicion", time.Second / 10, 30 * time.Second},
		{"after the verdicts", 20 * time.Second, 30 * time.Second},
		{"among suspicions", 5 * time.Second, 20 * time.Second},
	} {
		t.Run(tc.name, func(t *testing.T) {
			runLinks(t, 14, 1, "", fmt.Sprintf("for: %v, partition: {groups: [n9..n14]}", tc.heal), func(r linkRun) {
				ctx, cancel := context.WithTimeout(r.ctx, tc.heal+20*time.Second)
				defer cancel()
				time.Sleep(tc.change)
				if _, err := r.nodes[13].current().UpdateTags(ctx, map[string]string{"role": "replica"}, nil); err != nil {
					t.Error(err)
				}
				w, returned := r.nodes[0].current().Watch(0), false
				for ev, err := w.Next(ctx); err == nil; ev, err = w.Next(ctx) {
					if ev.Change.Kind == membership.ChangeJoined && ev.Change.Member.Name == "n14" {
						returned = true
						if ev.Change.Member.Tags["role"] != "replica" {
							t.Errorf("n14 has returned with the tags %v", ev.Change.Member.Tags)
						}
					}
				}
				if !returned {
					t.Error("n14 has not returned")
				}
			})
		})
	}
}

// A program that reads only the field unknown must reopen a session whose client may have been beyond the split.
func TestSessionThatNeedsANewEpochIsUnknownOverHTTP(t *testing.T) {
	runLinks(t, 3, 1, "", "for: 1m, partition: {groups: [n3]}", func(r linkRun) {
		for range 2 {
			time.Sleep(time.Second / 10)
			if _, err := r.nodes[0].current().OpenSession(gossip.Session{ID: "a", TTL: time.Hour}); err != nil {
				t.Error(err)
			}
		}
		time.Sleep(20 * time.Second)
		var got httpapi.SessionRenewal
		err := r.nodes[0].ask(r.ctx, http.MethodPost, "/v1/sessions/beat", httpapi.SessionBeats{IDs: []string{"a"}}, &got)
		if err != nil || fmt.Sprint(got) != "{[a] [a]}" {
			t.Errorf("got %+v and %v, want the session in both lists", got, err)
		}
	})
}
