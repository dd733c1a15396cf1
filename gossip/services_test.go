package gossip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"testing"
	"time"

	"heartbeat/membership"
)

// server starts a program that accepts connections on the hosts of the nodes.
func server(t *testing.T, nodes ...*Node) (port uint16, stop func()) {
	t.Helper()
	var listeners []net.Listener
	for _, n := range nodes {
		ln, _ := listen(t, n.Self().Addr.Addr().String(), 8080)
		listeners = append(listeners, ln)
	}
	return 8080, func() {
		for _, ln := range listeners {
			ln.Close()
		}
	}
}

func post(t *testing.T, n *Node, s Service) {
	t.Helper()
	if err := n.PostService(s); err != nil {
		t.Fatal(err)
	}
}

// wantServices wants of each instance "node state", with a + for those that serve.
func wantServices(n *Node, name, want string) error {
	var got string
	for _, i := range n.Services().Of(name) {
		got += fmt.Sprint(i.Node, " ", i.State, map[bool]string{true: "+ ", false: " "}[i.Serving])
	}
	if got != want {
		return fmt.Errorf("%s sees %q of %s, want %q", n.cfg.Name, got, name, want)
	}
	return nil
}

func TestTrafficFollowsTheServerAndNotItsAgent(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		nodes := cluster(t, 4, nil)
		port, stop := server(t, nodes...)
		post(t, nodes[2], Service{Name: "web", Port: port, Weight: 100, State: ServicePassing})
		post(t, nodes[3], Service{Name: "web", Port: port, Weight: 100, State: ServicePassing})
		for _, n := range nodes {
			eventually(t, func() error { return wantServices(n, "web", "n3 passing+ n4 passing+ ") })
		}
		watcher := nodes[0].Watch(nodes[0].View().Changes() + 1)
		nodes[2].Close() // as if it were killed
		eventually(t, func() error { return wantServices(nodes[0], "web", "n3 unwatched+ n4 passing+ ") })
		stop()
		eventually(t, func() error { return wantServices(nodes[0], "web", "n3 lost n4 passing+ ") })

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
	inVirtualTime(t, func(t *testing.T) {
		nodes := cluster(t, 4, nil)
		for _, n := range nodes {
			post(t, n, Service{Name: "web", Port: 80, State: ServicePassing})
		}
		for _, n := range nodes {
			eventually(t, func() error { return wantServices(n, "web", "n1 passing+ n2 passing+ n3 passing+ n4 passing+ ") })
		}
		late := start(t, quick("n5"))
		post(t, late, Service{Name: "web", Port: 80, State: ServicePassing})
		if late.Services().Incomplete() {
			t.Error("a node that is alone does not know its own services")
		}
		joined := make(chan error, 1)
		go func() {
			_, err := late.Join(t.Context(), []string{nodes[0].detector.Address().String()})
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
	inVirtualTime(t, func(t *testing.T) {
		nodes := cluster(t, 3, nil)
		port, _ := server(t, nodes...)
		post(t, nodes[1], Service{Name: "web", Port: port, State: ServicePassing})
		post(t, nodes[2], Service{Name: "web", Port: port, State: ServicePassing})
		eventually(t, func() error { return wantServices(nodes[0], "web", "n2 passing+ n3 passing+ ") })
		if err := nodes[1].EndServices(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := wantServices(nodes[0], "web", "n3 passing+ "); err != nil {
			t.Error(err)
		}
		if err := nodes[1].PostService(Service{Name: "web", State: ServicePassing}); !errors.Is(err, ErrLeft) {
			t.Errorf("it can go on telling of services: %v", err)
		}
		if err := nodes[2].Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		nodes[2].Close()
		eventually(t, func() error { return wantServices(nodes[0], "web", "n3 unwatched+ ") })
	})
}

func TestReusedAddressIsNotListed(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		nodes := cluster(t, 4, nil)
		port, _ := server(t, nodes...) // it accepts throughout, as the successor's own server would
		post(t, nodes[3], Service{Name: "web", Port: port, State: ServicePassing})
		eventually(t, func() error { return wantServices(nodes[0], "web", "n4 passing+ ") })
		successor := quick("billing")
		successor.Port = int(nodes[3].detector.Address().Port())
		nodes[3].Close()
		eventually(t, func() error { return wantServices(nodes[0], "web", "n4 unwatched+ ") })
		if _, err := start(t, successor).Join(t.Context(), seedOf(nodes[0])); err != nil {
			t.Fatal(err)
		}
		eventually(t, func() error { return wantServices(nodes[0], "web", "n4 lost ") })
		if got := nodes[0].Services().Of("web")[0].Reason; got != "its address now belongs to billing" {
			t.Errorf("the reason is %q", got)
		}
	})
}

func TestReplacementDoesNotInheritInstances(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		nodes := cluster(t, 4, nil)
		port, stop := server(t, nodes...)
		post(t, nodes[3], Service{Name: "web", Port: port, State: ServicePassing})
		eventually(t, func() error { return wantServices(nodes[0], "web", "n4 passing+ ") })
		replacement := quick("n4")
		replacement.Port = int(nodes[3].detector.Address().Port())
		stop()
		nodes[3].Close()
		time.Sleep(10 * time.Second)
		nodes[3] = start(t, replacement)
		go nodes[3].Join(t.Context(), seedOf(nodes[0]))
		for range 2000 {
			time.Sleep(time.Millisecond)
			for _, n := range nodes {
				if web := n.Services().Of("web"); len(web) > 0 && web[0].Serving {
					t.Fatalf("%s lists the predecessor's instance as %v", n.cfg.Name, web[0].State)
				}
			}
		}
		if alive := nodes[0].View().Count(membership.Alive); alive != 4 {
			t.Errorf("only %d members are alive", alive)
		}
	})
}

func TestLateNodeAgreesAboutInstancesWithoutAnAgent(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		nodes := cluster(t, 4, nil)
		port, _ := server(t, nodes...)
		for _, n := range nodes[2:] {
			post(t, n, Service{Name: "web", Port: port, State: ServicePassing})
		}
		eventually(t, func() error { return wantServices(nodes[0], "web", "n3 passing+ n4 passing+ ") })
		successor := quick("billing")
		successor.Port = int(nodes[3].detector.Address().Port())
		nodes[2].Close()
		nodes[3].Close()
		eventually(t, func() error { return wantServices(nodes[0], "web", "n3 unwatched+ n4 unwatched+ ") })
		stranger := start(t, successor)
		if _, err := stranger.Join(t.Context(), seedOf(nodes[0])); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		stranger.Close() // only the nodes that saw it know that the address of n4 was reused
		time.Sleep(2 * time.Minute)
		late := start(t, quick("late"))
		if _, err := late.Join(t.Context(), seedOf(nodes[0])); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		for _, n := range []*Node{nodes[0], late} {
			if err := wantServices(n, "web", "n3 unwatched+ n4 lost "); err != nil {
				t.Error(err)
			}
		}
	})
}

// A node that joins during the outage has not seen which instances served, and must still agree.
func TestFailOpenCoversOnlyInstancesThatServed(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		owner := start(t, quick("n1"))
		post(t, owner, Service{Name: "db", ID: "replica", Port: 1, State: ServiceFailing, NoneIsAll: true})
		for _, state := range []ServiceState{ServicePassing, ServiceFailing} {
			post(t, owner, Service{Name: "db", ID: "a", Port: 2, NoneIsAll: true, State: state})
			post(t, owner, Service{Name: "db", ID: "b", Port: 3, NoneIsAll: true, State: state, Host: "db.test"})
			post(t, owner, Service{Name: "db", ID: "spare", Port: 4, NoneIsAll: true, State: state, ZeroWeight: true})
		}
		late := start(t, quick("n2"))
		if _, err := late.Join(t.Context(), seedOf(owner)); err != nil {
			t.Fatal(err)
		}
		for _, n := range []*Node{owner, late} {
			eventually(t, func() error { return wantServices(n, "db", "n1 failing+ n1 failing+ n1 failing n1 failing ") })
		}
	})
}

// The checks of the old and the new primary overlap, as when the old one's has not run since its demotion.
func TestNoPrimaryGetsTrafficAfterAFailedSwitchover(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		n := start(t, quick("n1"))
		for _, state := range []ServiceState{ServicePassing, ServiceFailing} {
			post(t, n, Service{Name: "db", ID: "old", Port: 1, State: state})
			post(t, n, Service{Name: "db", ID: "new", Port: 2, State: state})
			time.Sleep(time.Second)
		}
		eventually(t, func() error { return wantServices(n, "db", "n1 failing n1 failing ") })
	})
}
