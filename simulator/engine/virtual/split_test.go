//go:build system

package virtual

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"heartbeat/gossip"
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
		{"in a split of 8s", 5 * time.Second, 8 * time.Second},
		{"in a split of 10s", 5 * time.Second, 10 * time.Second},
	} {
		t.Run(tc.name, func(t *testing.T) {
			runLinks(t, 14, 1, "", fmt.Sprintf("for: %v, partition: {groups: [n9..n14]}", tc.heal), func(r linkRun) {
				ctx, cancel := context.WithTimeout(r.ctx, tc.heal+20*time.Second)
				defer cancel()
				time.Sleep(tc.change)
				if _, err := r.nodes[13].current().UpdateTags(ctx, map[string]string{"role": "replica"}, nil); err != nil {
					t.Error(err)
				}
				var observers sync.WaitGroup
				for _, n := range r.nodes[:8] {
					observers.Go(func() { awaitReplica(ctx, t, n.current(), tc.heal <= 10*time.Second) })
				}
				observers.Wait()
			})
		})
	}
}

// awaitReplica waits until the node lists n14 with its new tags. A short split may end before the node has failed it.
func awaitReplica(ctx context.Context, t *testing.T, node *gossip.Node, short bool) {
	w := node.Watch(0)
	for ev, err := w.Next(ctx); err == nil; ev, err = w.Next(ctx) {
		switch m := ev.Change.Member; {
		case m.Name != "n14":
		case m.State == membership.Alive && m.Tags["role"] == "replica":
			if !short && ev.Change.Kind != membership.ChangeJoined {
				t.Errorf("the new tags came with %v, and not with the return of n14", ev.Change.Kind)
			}
			return
		case ev.Change.Kind == membership.ChangeJoined:
			t.Errorf("n14 has returned with its old tags: %s", ev.Change.Reason)
		}
	}
	t.Error("n14 has not returned with its new tags")
}
