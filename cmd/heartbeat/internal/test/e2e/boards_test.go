//go:build unix

package e2e

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"heartbeat/gossip"
	"heartbeat/gossip/transport/transporttest"
	"heartbeat/simulator/testtier"
)

// Nodes that have boards run beside agents of the first release, which know nothing of them: boards reach all who have some, even who joins through an
// old agent, and the old ones notice nothing.
func TestBoardsBesideOldAgents(t *testing.T) {
	testtier.System(t)
	binary, host := oldProgram(t), transporttest.Host()
	var old []*agent
	for i := range 2 {
		a := newAgent(t, fmt.Sprint("old", i+1), "NETWORK_BIND="+host)
		a.binary = binary
		a.start()
		old = append(old, a)
	}
	seed := func(a *agent) []string {
		info, err := a.client.Info(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return []string{info.Advertise}
	}
	if _, err := old[1].client.Join(t.Context(), seed(old[0])); err != nil {
		t.Fatal(err)
	}
	join := func(name string, through *agent) *gossip.Node {
		cfg := gossip.LAN()
		cfg.Name, cfg.Bind, cfg.Port = name, host, 0
		n, err := gossip.Start(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = n.Close() })
		if _, err := n.Join(t.Context(), seed(through)); err != nil {
			t.Fatal(err)
		}
		return n
	}
	has := func(n *gossip.Node, want string) func() error {
		return func() error {
			for _, s := range n.Boards().Of("a") {
				if string(s.Body) == want {
					return nil
				}
			}
			return errors.New("not there: " + want)
		}
	}
	a, b := join("a", old[0]), join("b", old[1])
	for _, o := range old {
		eventually(t, o.sees(4, 0, 0))
	}
	for i := range 5 {
		state := fmt.Sprint("state ", i)
		if err := a.Post("web", gossip.SlotService, []byte(state)); err != nil {
			t.Fatal(err)
		}
		eventually(t, has(b, state))
	}
	eventually(t, has(join("c", old[0]), "state 4"))
	for _, o := range old {
		const heard = `heartbeat_tap_packets_total{outcome="read"}`
		before := o.metrics()[heard]
		eventually(t, func() error { // it has had the time to find fault
			if got := o.metrics()[heard] - before; got < 10 {
				return fmt.Errorf("%s has heard %v packets more", o.name, got)
			}
			return nil
		})
		eventually(t, o.sees(5, 0, 0))
		for line := range strings.Lines(o.output()) {
			if strings.Contains(line, "WRN") || strings.Contains(line, "ERR") || strings.Contains(line, `"warn"`) || strings.Contains(line, `"error"`) {
				t.Errorf("%s complains: %s", o.name, line)
			}
		}
		info, err := o.client.Info(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, ev := range o.eventsSince(info.Epoch, 0) {
			if ev.Kind == "failed" || ev.Kind == "suspected" {
				t.Errorf("%s held %s %s: %s", o.name, ev.Member.Name, ev.Kind, ev.Reason)
			}
		}
	}
}
