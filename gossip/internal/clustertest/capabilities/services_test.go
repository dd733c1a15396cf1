package capabilities

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/membership"
)

func TestPostServiceSaysWhatDoesNotFit(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		n := harness.Start(t, harness.Quick("n1"))
		for want, s := range map[string]gossip.Service{
			"not a valid service":  {Name: "a b", State: gossip.ServicePassing},
			"not a valid instance": {Name: "web", ID: "a@b", State: gossip.ServicePassing},
			"not a host name":      {Name: "web", Host: "10.0.0.256", State: gossip.ServicePassing},
			"neither tcp nor udp":  {Name: "web", Protocol: "sctp", State: gossip.ServicePassing},
			"its state is lost":    {Name: "web", State: gossip.ServiceLost},
			"its state is unknown": {Name: "web"},
			"shorter tags":         {Name: "web", State: gossip.ServicePassing, Tags: map[string]string{"a": strings.Repeat("x", 5000)}},
		} {
			if err := n.PostService(s); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%+v: %v, want %q", s, err, want)
			}
		}
		if err := n.PostService(gossip.Service{Name: "web", Port: 80, State: gossip.ServicePassing, Weight: 100}); err != nil {
			t.Fatal(err)
		}
		if got := n.Services().Of("web"); len(got) != 1 || !got[0].Serving || got[0].Addr != n.Self().Addr.Addr() {
			t.Errorf("this node sees %+v", got)
		}
		if err := n.ClearService("web"); err != nil {
			t.Fatal(err)
		}
		if got := n.Services().Of("web"); got != nil {
			t.Errorf("after it was cleared there is %+v", got)
		}
	})
}

func TestServicesShareTheBoard(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		var saved []byte
		for _, prefix := range []string{"old", "new"} { // the second process restores a full board
			n := harness.Start(t, harness.Quick("n1"))
			if saved != nil {
				if err := n.RecallBoard(saved); err != nil {
					t.Fatal(err)
				}
			}
			for i := range gossip.MaxServices {
				post(t, n, gossip.Service{Name: prefix, ID: fmt.Sprint(prefix, i), State: gossip.ServicePassing})
			}
			if err := n.PostService(gossip.Service{Name: prefix, State: gossip.ServicePassing}); !errors.Is(err, gossip.ErrServiceLimit) {
				t.Errorf("one instance too many: %v", err)
			}
			for i := range 25 {
				if err := n.Post(fmt.Sprint(prefix, i), gossip.SlotCustom, []byte("x")); err != nil {
					t.Fatal(err)
				}
			}
			if got := len(n.Services().Of(prefix)); got != gossip.MaxServices {
				t.Errorf("%d instances are listed, want %d", got, gossip.MaxServices)
			}
			saved = n.SaveBoard()
		}
	})
}

// server starts a program that accepts connections on the hosts of the nodes.
func server(t *testing.T, nodes ...*gossip.Node) (port uint16, stop func()) {
	t.Helper()
	var listeners []net.Listener
	for _, n := range nodes {
		ln, _ := harness.Listen(t, n.Self().Addr.Addr().String(), 8080)
		listeners = append(listeners, ln)
	}
	return 8080, func() {
		for _, ln := range listeners {
			ln.Close()
		}
	}
}

func post(t *testing.T, n *gossip.Node, s gossip.Service) {
	t.Helper()
	if err := n.PostService(s); err != nil {
		t.Fatal(err)
	}
}

// wantServices wants of each instance "node state", with a + for those that serve.
func wantServices(n *gossip.Node, name, want string) error {
	var got string
	for _, i := range n.Services().Of(name) {
		got += fmt.Sprint(i.Node, " ", i.State, map[bool]string{true: "+ ", false: " "}[i.Serving])
	}
	if got != want {
		return fmt.Errorf("%s sees %q of %s, want %q", harness.Name(n), got, name, want)
	}
	return nil
}

func TestTrafficFollowsTheServerAndNotItsAgent(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 4, nil)
		port, stop := server(t, nodes...)
		post(t, nodes[2], gossip.Service{Name: "web", Port: port, Weight: 100, State: gossip.ServicePassing})
		post(t, nodes[3], gossip.Service{Name: "web", Port: port, Weight: 100, State: gossip.ServicePassing})
		for _, n := range nodes {
			harness.Eventually(t, func() error { return wantServices(n, "web", "n3 passing+ n4 passing+ ") })
		}
		watcher := nodes[0].Watch(nodes[0].View().Changes() + 1)
		nodes[2].Close() // as if it were killed
		harness.Eventually(t, func() error { return wantServices(nodes[0], "web", "n3 unwatched+ n4 passing+ ") })
		stop()
		harness.Eventually(t, func() error { return wantServices(nodes[0], "web", "n3 lost n4 passing+ ") })

		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		var told []string
		for len(told) < 2 {
			ev, err := watcher.Next(ctx)
			if err != nil {
				t.Fatalf("after %q: %v", told, err)
			}
			if c := ev.Service; c != nil {
				told = append(told, fmt.Sprintf("%s %s: %v (served %v) -> %v (serves %v)", c.Instance.Name, c.Instance.Node, c.Before, c.Served, c.Instance.State, c.Instance.Serving))
				if ev.Change.At.IsZero() || ev.Change.Kind != 0 {
					t.Errorf("the event is also %+v", ev.Change)
				}
			}
		}
		want := []string{"web n3: passing (served true) -> unwatched (serves true)", "web n3: unwatched (served true) -> lost (serves false)"}
		if fmt.Sprint(told) != fmt.Sprint(want) {
			t.Errorf("told was %q, want %q", told, want)
		}
		if changes, last := nodes[0].View().Changes(), nodes[0].Stats().Events; changes != last {
			t.Errorf("the view is that after %d changes, and %d were told", changes, last)
		}
		if got := nodes[0].Stats().ServiceChanges["web"]; got != 4 {
			t.Errorf("%d changes were counted, want 4", got)
		}
	})
}

// A node that joins knows the members before it knows their services: it must not pass on a list that lacks some.
func TestAListSaysWhenItMayLackInstances(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 4, nil)
		for _, n := range nodes {
			post(t, n, gossip.Service{Name: "web", Port: 80, State: gossip.ServicePassing})
		}
		for _, n := range nodes {
			harness.Eventually(t, func() error { return wantServices(n, "web", "n1 passing+ n2 passing+ n3 passing+ n4 passing+ ") })
		}
		late := harness.Start(t, harness.Quick("n5"))
		post(t, late, gossip.Service{Name: "web", Port: 80, State: gossip.ServicePassing})
		if late.Services().Incomplete() {
			t.Error("a node that is alone does not know its own services")
		}
		joined := make(chan error, 1)
		go func() {
			_, err := late.Join(t.Context(), []string{harness.Detector(nodes[0]).Address().String()})
			joined <- err
		}()
		for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(100 * time.Microsecond) { // it takes milliseconds
			others := late.View().Count(membership.Alive) > 1
			list := late.Services()
			n := len(list.Of("web"))
			if others && !list.Incomplete() {
				if n != 5 {
					t.Errorf("n5 has %d instances and does not say that more may come", n)
				}
				break
			}
			if time.Now().After(deadline) {
				t.Fatalf("n5 has %d instances and still says that more may come", n)
			}
		}
		if err := <-joined; err != nil {
			t.Error(err)
		}
	})
}

func TestWhoLeavesForGoodTakesItsServicesAlong(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 3, nil)
		port, _ := server(t, nodes...)
		post(t, nodes[1], gossip.Service{Name: "web", Port: port, State: gossip.ServicePassing})
		post(t, nodes[2], gossip.Service{Name: "web", Port: port, State: gossip.ServicePassing})
		harness.Eventually(t, func() error { return wantServices(nodes[0], "web", "n2 passing+ n3 passing+ ") })
		if err := nodes[1].EndServices(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := wantServices(nodes[0], "web", "n3 passing+ "); err != nil {
			t.Error(err)
		}
		if err := nodes[1].PostService(gossip.Service{Name: "web", State: gossip.ServicePassing}); !errors.Is(err, gossip.ErrLeft) {
			t.Errorf("it can go on telling of services: %v", err)
		}
		if err := nodes[2].Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		nodes[2].Close()
		harness.Eventually(t, func() error { return wantServices(nodes[0], "web", "n3 unwatched+ ") })
	})
}

func TestReusedAddressIsNotListed(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 4, nil)
		port, _ := server(t, nodes...) // it accepts throughout, as the successor's own server would
		post(t, nodes[3], gossip.Service{Name: "web", Port: port, State: gossip.ServicePassing})
		harness.Eventually(t, func() error { return wantServices(nodes[0], "web", "n4 passing+ ") })
		successor := harness.Quick("billing")
		successor.Port = int(harness.Detector(nodes[3]).Address().Port())
		nodes[3].Close()
		harness.Eventually(t, func() error { return wantServices(nodes[0], "web", "n4 unwatched+ ") })
		if _, err := harness.Start(t, successor).Join(t.Context(), harness.SeedOf(nodes[0])); err != nil {
			t.Fatal(err)
		}
		harness.Eventually(t, func() error { return wantServices(nodes[0], "web", "n4 lost ") })
		if got := nodes[0].Services().Of("web")[0].Reason; got != "its address now belongs to billing" {
			t.Errorf("the reason is %q", got)
		}
	})
}

func TestReplacementDoesNotInheritInstances(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 4, nil)
		port, stop := server(t, nodes...)
		post(t, nodes[3], gossip.Service{Name: "web", Port: port, State: gossip.ServicePassing})
		harness.Eventually(t, func() error { return wantServices(nodes[0], "web", "n4 passing+ ") })
		replacement := harness.Quick("n4")
		replacement.Port = int(harness.Detector(nodes[3]).Address().Port())
		stop()
		nodes[3].Close()
		time.Sleep(10 * time.Second)
		nodes[3] = harness.Start(t, replacement)
		go nodes[3].Join(t.Context(), harness.SeedOf(nodes[0]))
		for range 2000 {
			time.Sleep(time.Millisecond)
			for _, n := range nodes {
				if web := n.Services().Of("web"); len(web) > 0 && web[0].Serving {
					t.Fatalf("%s lists the predecessor's instance as %v", harness.Name(n), web[0].State)
				}
			}
		}
		if alive := nodes[0].View().Count(membership.Alive); alive != 4 {
			t.Errorf("only %d members are alive", alive)
		}
	})
}

func TestLateNodeAgreesAboutInstancesWithoutAnAgent(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 4, nil)
		port, _ := server(t, nodes...)
		for _, n := range nodes[2:] {
			post(t, n, gossip.Service{Name: "web", Port: port, State: gossip.ServicePassing})
		}
		harness.Eventually(t, func() error { return wantServices(nodes[0], "web", "n3 passing+ n4 passing+ ") })
		successor := harness.Quick("billing")
		successor.Port = int(harness.Detector(nodes[3]).Address().Port())
		nodes[2].Close()
		nodes[3].Close()
		harness.Eventually(t, func() error { return wantServices(nodes[0], "web", "n3 unwatched+ n4 unwatched+ ") })
		stranger := harness.Start(t, successor)
		if _, err := stranger.Join(t.Context(), harness.SeedOf(nodes[0])); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		stranger.Close() // only the nodes that saw it know that the address of n4 was reused
		time.Sleep(2 * time.Minute)
		late := harness.Start(t, harness.Quick("late"))
		if _, err := late.Join(t.Context(), harness.SeedOf(nodes[0])); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		for _, n := range []*gossip.Node{nodes[0], late} {
			if err := wantServices(n, "web", "n3 unwatched+ n4 lost "); err != nil {
				t.Error(err)
			}
		}
	})
}

// A node that joins during the outage has not seen which instances served, and must still agree.
func TestFailOpenCoversOnlyInstancesThatServed(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		owner := harness.Start(t, harness.Quick("n1"))
		post(t, owner, gossip.Service{Name: "db", ID: "replica", Port: 1, State: gossip.ServiceFailing, NoneIsAll: true})
		for _, state := range []gossip.ServiceState{gossip.ServicePassing, gossip.ServiceFailing} {
			post(t, owner, gossip.Service{Name: "db", ID: "a", Port: 2, NoneIsAll: true, State: state})
			post(t, owner, gossip.Service{Name: "db", ID: "b", Port: 3, NoneIsAll: true, State: state, Host: "db.test"})
			post(t, owner, gossip.Service{Name: "db", ID: "spare", Port: 4, NoneIsAll: true, State: state, ZeroWeight: true})
		}
		late := harness.Start(t, harness.Quick("n2"))
		if _, err := late.Join(t.Context(), harness.SeedOf(owner)); err != nil {
			t.Fatal(err)
		}
		for _, n := range []*gossip.Node{owner, late} {
			harness.Eventually(t, func() error { return wantServices(n, "db", "n1 failing+ n1 failing+ n1 failing n1 failing ") })
		}
	})
}

// The checks of the old and the new primary overlap, as when the old one's has not run since its demotion.
func TestNoPrimaryGetsTrafficAfterAFailedSwitchover(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		n := harness.Start(t, harness.Quick("n1"))
		for _, state := range []gossip.ServiceState{gossip.ServicePassing, gossip.ServiceFailing} {
			post(t, n, gossip.Service{Name: "db", ID: "old", Port: 1, State: state})
			post(t, n, gossip.Service{Name: "db", ID: "new", Port: 2, State: state})
			time.Sleep(time.Second)
		}
		harness.Eventually(t, func() error { return wantServices(n, "db", "n1 failing n1 failing ") })
	})
}
