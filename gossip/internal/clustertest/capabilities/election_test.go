package capabilities

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/election/lead"
	"heartbeat/simulator/testtier"
)

// n2 leads and n3 waits. Each case ends n2's tenure in another way, and n5, which takes no part, reports why.
func TestLeaderChangesHaveACause(t *testing.T) {
	testtier.System(t)
	for how, want := range map[string]string{
		"release": "n2 ended released, n3 acquired released",
		"move":    "n2 ended moved, n3 acquired moved",
		"crash":   "n3 acquired failed",
		"leave":   "n3 acquired left",
		"hang":    "n3 acquired abandoned",
		"cut off": "n3 acquired failed",
	} {
		t.Run(how, func(t *testing.T) {
			voter := filepath.Join(t.TempDir(), "voter")
			onMachines(t, func(t *testing.T, m *machines) {
				ctx := t.Context()
				watcher := m.nodes[4].Watch(0).Include(gossip.EventLead)
				if err := errors.Join(m.nodes[0].OpenVoter(voter), m.nodes[0].BootstrapVoters(ctx, 0, "n1")); err != nil {
					t.Fatal(err)
				}
				if err := failOver(ctx, m, how); err != nil {
					t.Fatal(err)
				}
				wait, cancel := context.WithTimeout(ctx, time.Minute)
				defer cancel()
				var got []string
				for ev, err := watcher.Next(wait); err == nil; ev, err = watcher.Next(wait) {
					if d := ev.Detail; d != nil {
						got = append(got, d.Node+" "+d.Fields["state"]+" "+d.Fields["cause"])
					}
				}
				if want := "n2 acquired first, " + want; strings.Join(got, ", ") != want {
					t.Errorf("events: %q, want %s", got, want)
				}
			})
		})
	}
}

func failOver(ctx context.Context, m *machines, how string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	var opts gossip.CampaignOptions
	if how == "hang" {
		opts.Watchdog = 21 * time.Second
	}
	first, err := m.nodes[1].Campaign(ctx, "db", opts)
	if err != nil {
		return err
	}
	elected := make(chan error, 1)
	go func() {
		_, err := m.nodes[2].Campaign(ctx, "db", gossip.CampaignOptions{})
		elected <- err
	}()
	time.Sleep(20 * time.Second) // virtual time, over several renewals
	if first.Context().Err() != nil {
		return errors.New("a healthy leader lost the lead")
	}
	cause := gossip.ErrLeadLost
	switch how {
	case "release":
		cause, err = context.Canceled, first.Release(ctx)
	case "move":
		context.AfterFunc(first.Context(), func() { _ = first.Release(ctx) }) // Move reports the outcome
		cause = gossip.ErrLeadMoved
		_, err = m.nodes[3].Leading().Move(ctx, "db", "n3")
	case "crash":
		err = m.nodes[1].Close()
	case "leave":
		err = errors.Join(m.nodes[1].Leave(ctx), m.nodes[1].Close())
	case "cut off":
		m.isolate(1)
	}
	if err != nil {
		return err
	}
	<-first.Context().Done()
	stopped := time.Now()
	if err := <-elected; err != nil {
		return err
	}
	got, gap := context.Cause(first.Context()), time.Since(stopped)
	if got != cause || cause == gossip.ErrLeadLost && gap < 10*time.Second/3 {
		return fmt.Errorf("the context ended with %q, %v before the failover", got, gap)
	}
	return nil
}

// The candidate reaches the only voter through a relay, and leads for as long as it sends heartbeats.
func TestWatchedCampaignBehindACutLink(t *testing.T) {
	voter := filepath.Join(t.TempDir(), "voter")
	onMachines(t, func(t *testing.T, m *machines) {
		ctx := t.Context()
		if err := errors.Join(m.nodes[0].OpenVoter(voter), m.nodes[0].BootstrapVoters(ctx, 0, "n1")); err != nil {
			t.Fatal(err)
		}
		m.net.Cut(m.host(0, gossip.DefaultPort), m.host(1, gossip.DefaultPort))
		time.Sleep(30 * time.Second)
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		l, err := m.nodes[1].Campaign(ctx, "db", gossip.CampaignOptions{Watchdog: 2 * time.Second})
		if err != nil {
			t.Fatal(err)
		}
		for range 30 {
			l.Beat()
			time.Sleep(time.Second)
		}
		working := l.Context().Err()
		if time.Sleep(12 * time.Second); working != nil || l.Context().Err() == nil {
			t.Errorf("with heartbeats: %v; without: %v", working, l.Context().Err())
		}
	})
}

// A Lead counts by the clock that its node was given, so a lease passes in virtual time; and whoever has lost one, or
// given it back, can want it again at once.
func TestLeadInVirtualTime(t *testing.T) {
	voter := filepath.Join(t.TempDir(), "voter")
	onMachines(t, func(t *testing.T, m *machines) {
		ctx := t.Context()
		take := func(node int) *gossip.Lead {
			l, err := m.nodes[node].Campaign(ctx, "db", gossip.CampaignOptions{Grace: time.Nanosecond})
			if err != nil {
				t.Fatal(err)
			}
			return l
		}
		if err := m.nodes[0].OpenVoter(voter); err != nil {
			t.Fatal(err)
		}
		if err := m.nodes[0].Leading().Arrange(ctx, lead.Reconfiguration{Names: []string{"n1"}, New: true}); err != nil {
			t.Fatal(err)
		}
		first := take(1)
		m.isolate(1)
		cut := time.Now()
		again := make(chan *gossip.Lead)
		go func() {
			<-first.Context().Done()
			again <- take(1)
		}()
		second := take(2)
		if passed := time.Since(cut); first.Context().Err() == nil || passed < 5*time.Second || passed > 11*time.Second {
			t.Errorf("n3 has the lead %v after n2 was cut off (which has lost it: %v), want a lease at most", passed, first.Context().Err())
		}
		m.net.Heal()
		time.Sleep(10 * time.Second)
		if err := second.Release(ctx); err != nil {
			t.Fatal(err)
		}
		if third := <-again; third.Term() <= second.Term() || second.Term() <= first.Term() {
			t.Errorf("the terms are %d, %d and %d", first.Term(), second.Term(), third.Term())
		} else if err := third.Release(ctx); err != nil {
			t.Fatal(err)
		}
		take(1)
	})
}
