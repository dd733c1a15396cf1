package httpapi

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"heartbeat/membership"
)

// follow is the recipe of docs/reference/api.md, word for word: see TestDocsRecipe.

// follow calls changed with the members, and again whenever one has changed. It
// fails when no agent answers; then it can be called again.
func follow(ctx context.Context, client *Client, changed func(map[string]Member)) error {
	errStale := errors.New("the list is too old")
	for {
		list, err := client.Members(ctx, Filter{})
		if err != nil {
			return err
		}
		members := map[string]Member{}
		for _, m := range list.Members {
			members[m.Name] = m
		}
		changed(members)
		from := EventOptions{Since: list.EventID}
		err = client.Follow(ctx, FollowOptions{EventOptions: from}, func(ev Event) error {
			switch {
			case ev.Kind == EventLost || ev.Kind == EventReset:
				return errStale
			case ev.Kind == "removed":
				delete(members, ev.Member.Name)
			case ev.Member != nil:
				members[ev.Member.Name] = *ev.Member
			}
			changed(members)
			return nil
		})
		if !errors.Is(err, errStale) {
			return err
		}
	}
}

// The recipe in docs/reference/api.md is the code that TestFollow tests.
func TestDocsRecipe(t *testing.T) {
	_, recipe, _ := strings.Cut(apiDoc(t), "```go\n")
	recipe, _, _ = strings.Cut(recipe, "```")
	source, err := os.ReadFile("follow_test.go")
	if err != nil {
		t.Fatal(err)
	}
	if recipe = strings.ReplaceAll(recipe, "httpapi.", ""); recipe == "" || !strings.Contains(string(source), recipe) {
		t.Errorf("docs/reference/api.md has another recipe than this file:\n%s", recipe)
	}
}

// The first event after a list is the first one that the list does not have.
func TestEventsGoOnFromAList(t *testing.T) {
	h := start127(t, nil)
	list, err := h.client.Members(t.Context(), Filter{Name: "n2"})
	if err != nil {
		t.Fatal(err)
	}
	one, err := h.client.Member(t.Context(), "n2")
	if err != nil {
		t.Fatal(err)
	}
	if list.EventID != one.EventID || list.EventID != testEpoch+"-6" {
		t.Errorf("the list is that of %s, the member that of %s", list.EventID, one.EventID)
	}
	h.node.step(20, membership.EngineFailed{Name: "n2"})
	if got := collect(t, h.client, EventOptions{Since: list.EventID}, 1); !slices.Equal(got, []string{"7 failed n2"}) {
		t.Errorf("the next event is %v", got)
	}
}

// turn makes some changes at random, all at one moment, and gives the member clock a new tag: whoever sees that sees what the
// view shows then.
func turn(n *fakeNode, rnd *rand.Rand, number int) map[string]string {
	inputs := []membership.Input{}
	for range 1 + rnd.IntN(3) {
		name := fmt.Sprint("m", rnd.IntN(6))
		inputs = append(inputs, []membership.Input{
			membership.Joined{Name: name, Addr: netip.MustParseAddrPort("10.0.0.9:7946")},
			membership.Accused{Subject: name, Accuser: "n2", Source: membership.SourceInbound},
			membership.EngineFailed{Name: name},
			membership.EngineLeft{Name: name},
			membership.ForcedOut{Subject: name, Prune: true},
		}[rnd.IntN(5)])
	}
	inputs = append(inputs, membership.Updated{Name: "clock", Addr: netip.MustParseAddrPort("10.0.0.8:7946"), Tags: map[string]string{"turn": fmt.Sprint(number)}})
	n.step(10, inputs...)
	states := map[string]string{}
	for m := range n.View().All() {
		states[m.Name] = m.State.String()
	}
	return states
}

// Who follows a node by the recipe has its view after every change, though events are lost and the agent is started anew.
func TestFollow(t *testing.T) {
	path := "unix:" + socketPath(t)
	client, err := NewClient(ClientConfig{Address: path})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithCancel(t.Context())
	rnd := rand.New(rand.NewPCG(1, 2))
	type sight struct {
		turn   int
		states map[string]string
	}
	sights, followed := make(chan sight, 4096), make(chan error, 1)
	wants := map[int]map[string]string{}
	number := 0
	for run := range 3 {
		h := &harness{node: newFakeNode(t)}
		h.node.epoch = fmt.Sprint("run", run)
		if h.server, err = New(ServerConfig{Node: h.node, Ready: func() (bool, string) { return true, "" }}); err != nil {
			t.Fatal(err)
		}
		h.server.watch = func(from uint64) eventSource { return &fakeWatcher{log: &h.node.events, next: from} }
		number++
		wants[number] = turn(h.node, rnd, number)
		ln, err := Listen(t.Context(), path)
		if err != nil {
			t.Fatal(err)
		}
		h.serve(t, ln)
		if run == 0 {
			go func() {
				err := ErrNotReachable
				for errors.Is(err, ErrNotReachable) {
					err = follow(ctx, client, func(members map[string]Member) {
						states := map[string]string{}
						for name, m := range members {
							states[name] = m.State
						}
						var turn int
						_, _ = fmt.Sscan(members["clock"].Tags["turn"], &turn)
						sights <- sight{turn, states}
					})
				}
				followed <- err
			}()
		}
		for range 100 {
			number++
			wants[number] = turn(h.node, rnd, number)
			if rnd.IntN(10) == 0 {
				h.node.events.forget()
			}
			if rnd.IntN(4) == 0 {
				time.Sleep(time.Millisecond) // so that the follower is now here, now there
			}
		}
		seen := 0
		for deadline := time.After(30 * time.Second); seen < number; {
			select {
			case s := <-sights:
				if s.turn < seen {
					t.Fatalf("turn %d comes again after turn %d", s.turn, seen)
				}
				if s.turn > seen {
					if diff := cmp.Diff(wants[s.turn], s.states); diff != "" {
						t.Fatalf("at turn %d (-the node's view +the follower's):\n%s", s.turn, diff)
					}
				}
				seen = s.turn
			case <-deadline:
				t.Fatalf("the follower stays at turn %d of %d", seen, number)
			}
		}
		h.stop()
	}
	cancel()
	if err := <-followed; !errors.Is(err, context.Canceled) && !errors.Is(err, ErrStreamEnded) {
		t.Error(err)
	}
}
