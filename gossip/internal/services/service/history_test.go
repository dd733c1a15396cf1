package service

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"heartbeat/membership"
)

func TestWhoServesOverTime(t *testing.T) {
	var (
		passing   = place{state: membership.Alive, says: Passing, port: 80}
		failing   = place{state: membership.Alive, says: Failing, port: 80}
		draining  = place{state: membership.Alive, says: Draining, port: 80}
		accepting = place{state: membership.Failed, says: Passing, port: 80, answer: Accepts}
		silent    = place{state: membership.Failed, says: Passing, port: 80, answer: Silent}
		cut       = place{state: membership.Alive, says: Passing, port: 80, answer: Unreachable}
		suspect   = place{state: membership.Suspect, says: Passing, port: 80, answer: Unreachable}
		slow      = place{state: membership.Suspect, says: Passing, port: 80, answer: Accepts}
		unprobed  = place{state: membership.Failed, says: Passing, port: 80}
		dead      = place{state: membership.Failed, says: Passing, port: 80, answer: Dead}
	)
	// other is another member at the IP address of n1.
	other := func(port uint16, arrived time.Duration) []Resident {
		at := now.Add(arrived)
		return []Resident{{Name: "billing", Addr: netip.AddrPortFrom(addrOf(0), port), State: membership.Alive, Arrived: at, Up: at}}
	}
	type step struct {
		second int
		places []place
		others []Resident
		want   string
	}
	for name, steps := range map[string][]step{
		"a server that restarts without its agent returns": {
			{0, []place{dead}, nil, ""}, {50, []place{accepting}, nil, "n1"}, {500, []place{accepting}, nil, "n1"}},
		"a new node waits for its first probe": {
			{0, []place{unprobed}, nil, ""}, {1, []place{unprobed}, nil, ""}, {2, []place{accepting}, nil, "n1"}},
		"a node that saw it healthy does not": {
			{0, []place{passing}, nil, "n1"}, {1, []place{unprobed}, nil, "n1"}},
		"an undrain that arrives after the verdict waits too": {
			{0, []place{draining}, nil, ""}, {1, []place{unprobed}, nil, ""}, {2, []place{accepting}, nil, "n1"}},
		"after a minute only the agent brings it back": {
			{0, []place{silent}, nil, ""}, {61, []place{accepting}, nil, ""}, {62, []place{passing}, nil, "n1"}},
		"a successor takes the address before the verdict": {
			{0, []place{passing}, nil, "n1"}, {1, []place{passing}, other(7946, time.Second), ""}},
		"a successor on another gossip port, which later goes too": {
			{0, []place{accepting}, nil, "n1"}, {5, []place{accepting}, other(7000, 5*time.Second), ""}, {6, []place{accepting}, nil, ""}},
		"a second node on the host matters only once the port was closed": {
			{0, []place{accepting}, other(7000, -time.Hour), "n1"}, {1, []place{dead}, other(7000, -time.Hour), ""},
			{2, []place{accepting}, other(7000, -time.Hour), ""}},
		"fail-open skips a reused address": {
			{0, []place{passing, passing}, nil, "n1 n2"}, {1, []place{silent, silent}, other(7946, 0), "n2"}, {62, []place{silent, silent}, nil, ""}},
		"timeouts wait for the verdict": {
			{0, []place{passing, suspect, slow, slow}, nil, "n1 n2 n3 n4"}, {1, []place{passing, suspect, slow, slow}, nil, "n1 n2 n3 n4"}},
		"except in a mass failure": {
			{0, []place{passing, cut, suspect, suspect, slow}, nil, "n1 n2 n3 n4 n5"},
			{0, []place{passing, cut, suspect, suspect, slow}, nil, "n1 n5"},
			{60, []place{passing, cut, passing, passing, passing}, nil, "n1 n3 n4 n5"}},
		"fail-open skips closed ports": {
			{0, []place{passing, passing}, nil, "n1 n2"}, {1, []place{dead, dead}, nil, ""}},
		"replicas never stand in for the primary": {
			{0, []place{passing, failing, failing}, nil, "n1"}, {1, []place{failing, failing, failing}, nil, ""},
			{2, []place{silent, failing, failing}, nil, ""}},
		"fail-open lasts, without an instance that failed long before": {
			{0, []place{passing, passing, passing}, nil, "n1 n2 n3"}, {1, []place{failing, passing, passing}, nil, "n2 n3"},
			{100, []place{failing, failing, passing}, nil, "n3"}, {110, []place{failing, failing, failing}, nil, "n2 n3"},
			{9000, []place{failing, failing, failing}, nil, "n2 n3"}, {9001, []place{failing, draining, failing}, nil, "n3"}},
		"removing the last healthy instance revives no old failures": {
			{0, []place{passing, passing, passing}, nil, "n1 n2 n3"}, {1, []place{failing, failing, passing}, nil, "n3"},
			{100, []place{failing, failing}, nil, ""}, {101, []place{failing, failing}, nil, ""}},
	} {
		var list *List
		for _, s := range steps {
			f := facts(membership.Connected, s.places)
			f.Now, f.Before = now.Add(time.Duration(s.second)*time.Second), list
			f.Residents = map[netip.Addr][]Resident{addrOf(0): s.others}
			list = Find(f)
			if got := strings.Join(served(list), " "); got != s.want {
				t.Errorf("%s: after %d s %q get traffic, want %q", name, s.second, got, s.want)
			}
		}
	}
}

func TestContainerAddresses(t *testing.T) {
	web := Slot{Owner: "n1", Body: &Body{Name: "web", Addr: netip.MustParseAddr("172.17.0.2"), Port: 80, State: Passing}}
	billing := Slot{Owner: "n2", Body: &Body{Name: "billing", Addr: web.Body.Addr, Port: 80, State: Starting}}
	for _, c := range []struct {
		network string
		slots   []Slot
		want    int // instances that are probed, and that serve
	}{{"172.17.0.0/16", []Slot{web}, 1}, {"172.18.0.0/16", []Slot{web}, 0}, {"172.17.0.0/16", []Slot{web, billing}, 0}} {
		f := facts(membership.Connected, []place{{state: membership.Failed}, {state: membership.Alive}})
		f.Slots, f.Networks = slices.Values(c.slots), []netip.Prefix{netip.MustParsePrefix(c.network)}
		f.Answer = func(Target) Answer { return Accepts }
		if l := Find(f); len(l.Ask) != c.want || len(served(l)) != c.want {
			t.Errorf("%s, %d instances: probes %v and lists %v", c.network, len(c.slots), l.Ask, served(l))
		}
	}
}

func TestALostInstanceIsAsOldAsItsLoss(t *testing.T) {
	var list *List
	for minute, state := range []membership.State{membership.Alive, membership.Failed, membership.Failed} {
		f := facts(membership.Connected, []place{{state: state, says: Passing, port: 80, answer: []Answer{Accepts, Accepts, Dead}[minute]}})
		f.Now, f.Before = now.Add(time.Duration(minute)*time.Minute), list
		list = Find(f)
	}
	if i := list.Of(list.Names[0])[0]; i.State != Lost || !i.Since().Equal(now.Add(2*time.Minute)) {
		t.Errorf("it is %v since %v", i.State, i.Since().Sub(now))
	}
}

func TestNewInstanceOfAnUnreachableMemberWaitsForItsProbe(t *testing.T) {
	for answer, want := range map[Answer]int{NotKnown: 0, Accepts: 1} {
		f := facts(membership.Connected, []place{{state: membership.Suspect, says: Passing, port: 80, answer: answer}})
		m := *f.Member("n1")
		m.Unreachable = true
		f.Member = func(string) *membership.Member { return &m }
		if got := served(Find(f)); len(got) != want {
			t.Errorf("with answer %d, %v get traffic", answer, got)
		}
	}
}
