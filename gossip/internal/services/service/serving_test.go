package service

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"heartbeat/membership"
)

var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// place is an instance of the service with all that decides about it.
type place struct {
	state       membership.State
	forcedOut   bool
	unreachable bool
	local       bool
	old         bool
	says        State
	port        uint16
	elsewhere   bool // the service has an address of its own
	since       time.Duration
	answer      Answer
	none        bool
}

func anyPlace(t *rapid.T) place {
	p := place{
		state:     rapid.SampledFrom([]membership.State{membership.Alive, membership.Suspect, membership.Failed, membership.Left}).Draw(t, "state"),
		old:       rapid.IntRange(0, 5).Draw(t, "old") == 0,
		says:      rapid.SampledFrom([]State{Starting, Passing, Warning, Failing, Draining}).Draw(t, "says"),
		port:      rapid.SampledFrom([]uint16{80, 80, 80, 0}).Draw(t, "port"),
		elsewhere: rapid.IntRange(0, 5).Draw(t, "elsewhere") == 0,
		since:     rapid.SampledFrom([]time.Duration{time.Second, time.Minute}).Draw(t, "since"),
		answer:    rapid.SampledFrom([]Answer{NotKnown, Accepts, Silent}).Draw(t, "answer"),
		none:      rapid.IntRange(0, 5).Draw(t, "none") == 0,
	}
	p.forcedOut = p.state == membership.Left && rapid.Bool().Draw(t, "forced out")
	return p
}

func addrOf(n int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, byte(n + 1)}) }

// find judges instances that were all healthy a moment ago.
func find(condition membership.Condition, places []place) *List {
	healthy := slices.Clone(places)
	for n, p := range places {
		healthy[n] = place{state: membership.Alive, says: Passing, port: p.port, elsewhere: p.elsewhere}
	}
	f := facts(condition, places)
	f.Before = Find(facts(membership.Connected, healthy))
	return Find(f)
}

func facts(condition membership.Condition, places []place) Facts {
	return Facts{
		Now: now, Condition: condition,
		Member: func(name string) *membership.Member {
			var n int
			if _, err := fmt.Sscanf(name, "n%d", &n); err != nil || n > len(places) {
				return nil
			}
			p := places[n-1]
			return &membership.Member{Name: name, Addr: netip.AddrPortFrom(addrOf(n-1), 7946), State: p.state, Unreachable: p.unreachable,
				ForcedOut: p.forcedOut, Local: p.local, Since: now.Add(-p.since)}
		},
		Slots: func(yield func(Slot) bool) {
			for n, p := range places {
				b := &Body{Name: "web", Port: p.port, State: p.says, Weight: 100, NoneIsNone: p.none}
				if p.elsewhere {
					b.Addr = netip.MustParseAddr("192.0.2.1")
				}
				if !yield(Slot{Owner: fmt.Sprintf("n%d", n+1), Body: b, Old: p.old}) {
					return
				}
			}
		},
		Answer: func(target Target) Answer {
			a := target.Addr
			if a.Port() != 80 {
				panic("somebody asks at a port that is not the service's")
			}
			for n, p := range places {
				if a.Addr() == addrOf(n) {
					return p.answer
				}
			}
			panic("somebody asks elsewhere")
		},
	}
}

// twin says the same as Find, line by line as the manual's table has it.
func twin(condition membership.Condition, places []place) (serving, failOpen []bool) {
	cutOff := condition == membership.Minority || condition == membership.Isolated
	serving, failOpen = make([]bool, len(places)), make([]bool, len(places))
	wants := func(p place) bool { return p.says == Passing || p.says == Warning }
	isGone := func(p place) bool { return p.state == membership.Failed || p.state == membership.Left }
	watched := func(p place) bool {
		return p.local || !p.old && (p.state == membership.Alive || p.state == membership.Suspect && !cutOff)
	}
	some := false
	for n, p := range places {
		switch {
		case !wants(p) || p.forcedOut:
		case watched(p):
			serving[n] = !cutOff || p.local || p.port == 0 || p.elsewhere || p.answer != Silent
		case p.port != 0 && !p.elsewhere:
			serving[n] = p.answer != Silent
		case isGone(p):
			serving[n] = p.state == membership.Left && p.since < 30*time.Second
		default:
			serving[n] = true
		}
		some = some || serving[n]
	}
	balance := 0 // checked instances that serve, less unchecked ones
	for n, p := range places {
		if serving[n] && isGone(p) {
			balance--
		} else if serving[n] {
			balance++
		}
	}
	for n, p := range places {
		if !cutOff && balance >= 0 && isGone(p) && p.since >= time.Minute {
			serving[n] = false
		}
	}
	if some || len(places) == 1 && !cutOff {
		return serving, failOpen
	}
	for _, which := range []func(place) bool{
		func(p place) bool { return len(places) > 1 && p.says == Failing && !isGone(p) },
		func(p place) bool { return wants(p) && !p.forcedOut },
	} {
		for n, p := range places {
			if which(p) && p.port != 0 && !p.none {
				serving[n], failOpen[n], some = true, true, true
			}
		}
		if some {
			break
		}
	}
	return serving, failOpen
}

func conditions(t *rapid.T) membership.Condition {
	return rapid.SampledFrom([]membership.Condition{membership.Connected, membership.Degraded, membership.Minority, membership.Isolated}).Draw(t, "condition")
}

func TestWhoServesIsWhatTheTableSays(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		condition, places := conditions(t), rapid.SliceOfN(rapid.Custom(anyPlace), 1, 5).Draw(t, "places")
		serving, failOpen := twin(condition, places)
		for n, i := range find(condition, places).Of("web") {
			if i.Serving != serving[n] || i.FailOpen != failOpen[n] {
				t.Fatalf("n%d is %v, serving %v (fail open %v); the table says %v (%v)", n+1, i.State, i.Serving, i.FailOpen, serving[n], failOpen[n])
			}
			if i.Reason() == "" && i.State >= Lost {
				t.Fatalf("n%d is %v for no reason", n+1, i.State)
			}
		}
	})
}

// served are the instances that get traffic.
func served(l *List) (names []string) {
	for _, i := range l.Of("web") {
		if i.Serving {
			names = append(names, i.Member.Name)
		}
	}
	return names
}

func TestASuspicionMovesNoTraffic(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		places := rapid.SliceOfN(rapid.Custom(anyPlace), 1, 5).Draw(t, "places")
		accused := rapid.IntRange(0, len(places)-1).Draw(t, "accused")
		places[accused].state, places[accused].forcedOut, places[accused].old = membership.Alive, false, false
		before := served(find(membership.Connected, places))
		places[accused].state = membership.Suspect
		if after := served(find(membership.Connected, places)); !slices.Equal(before, after) {
			t.Fatalf("n%d is suspected, and %v became %v", accused+1, before, after)
		}
	})
}

// An agent that is stopped, killed or upgraded goes through these states, while its server answers all the time.
func TestAnAgentThatIsStartedAnewMovesNoTraffic(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		condition, places := conditions(t), rapid.SliceOfN(rapid.Custom(anyPlace), 1, 5).Draw(t, "places")
		p := &places[rapid.IntRange(0, len(places)-1).Draw(t, "restarted")]
		*p = place{state: membership.Alive, says: p.says, port: 80, since: uncheckedFor - time.Second, answer: Accepts}
		if !p.says.Serves() {
			p.says = Passing
		}
		for n := range places { // a second absent agent can return the traffic to an unchecked instance
			places[n].since = min(places[n].since, uncheckedFor-time.Second)
		}
		before := served(find(condition, places))
		for _, then := range []place{{state: membership.Suspect}, {state: membership.Failed}, {state: membership.Left}, {state: membership.Alive, old: true}, {state: membership.Alive}} {
			p.state, p.old = then.state, then.old
			if after := served(find(condition, places)); !slices.Equal(before, after) {
				t.Fatalf("its agent is %v (old %v), and %v became %v", then.state, then.old, before, after)
			}
		}
	})
}

func TestANodeThatIsCutOffKeepsAListWithoutDeadServers(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		places := rapid.SliceOfN(rapid.Custom(anyPlace), 1, 5).Draw(t, "places")
		for n := range places {
			places[n].none, places[n].port, places[n].elsewhere = false, 80, false
		}
		could := slices.ContainsFunc(places, func(p place) bool { return p.says.Serves() && !p.forcedOut })
		l := find(rapid.SampledFrom([]membership.Condition{membership.Minority, membership.Isolated}).Draw(t, "condition"), places)
		if could && len(served(l)) == 0 {
			t.Fatal("the list is empty")
		}
		for n, i := range l.Of("web") {
			if i.Serving && !i.FailOpen && places[n].answer == Silent {
				t.Fatalf("n%d accepts no connection, and is on the list", n+1)
			}
		}
	})
}

func TestOnlyWhoSaysSomethingNewIsAChange(t *testing.T) {
	a := find(membership.Connected, []place{{state: membership.Alive, says: Passing, port: 80}, {state: membership.Alive, says: Failing, port: 80}})
	b := find(membership.Connected, []place{{state: membership.Alive, says: Passing, port: 80, since: time.Hour}, {state: membership.Alive, says: Passing, port: 80}, {state: membership.Alive, says: Starting}})
	b.Of("web")[0].Body.Reason = "another output"
	var told []string
	for _, c := range Changes(a, b) {
		was := State(0)
		if c.Before != nil {
			was = c.Before.State
		}
		told = append(told, fmt.Sprint(c.After.Member.Name, " ", was, " ", c.After.State))
	}
	if want := []string{"n2 failing passing", "n3 unknown starting"}; !slices.Equal(told, want) {
		t.Errorf("the changes are %q, want %q", told, want)
	}
	if gone := Changes(b, &List{}); len(gone) != 3 || gone[0].After != nil || gone[0].Before.Member.Name != "n1" {
		t.Errorf("when all are gone, the changes are %+v", gone)
	}
	if again := Changes(b, b); len(again) != 0 {
		t.Errorf("without a change there are %+v", again)
	}
}

func TestOrderIsFairAndMovesOnlyTheKeysOfWhoGoes(t *testing.T) {
	places := slices.Repeat([]place{{state: membership.Alive, says: Passing, port: 80}}, 4)
	all := slices.Clone(find(membership.Connected, places).Of("web"))
	light := *all[3].Body
	light.Weight = 50
	all[3].Body = &light
	const keys = 7000
	first := make(map[string]int)
	for k := range keys {
		key := fmt.Sprint("user-", k)
		Order(all, key)
		best, second := all[0].Member.Name, all[1].Member.Name
		first[best]++
		fewer := slices.DeleteFunc(slices.Clone(all), func(i Instance) bool { return i.Member.Name == "n2" })
		Order(fewer, key)
		if want := map[bool]string{true: second, false: best}[best == "n2"]; fewer[0].Member.Name != want {
			t.Fatalf("without n2 %s moves from %s to %s, want %s", key, best, fewer[0].Member.Name, want)
		}
	}
	for name, want := range map[string]int{"n1": 2000, "n2": 2000, "n3": 2000, "n4": 1000} {
		if got := first[name]; got < want*9/10 || got > want*11/10 {
			t.Errorf("%s is first for %d of %d keys, want about %d", name, got, keys, want)
		}
	}
	Order(all, "a key that clients hold") // the hash is a promise
	var names []string
	for _, i := range all {
		names = append(names, i.Member.Name)
	}
	if want := []string{"n2", "n1", "n3", "n4"}; !slices.Equal(names, want) {
		t.Errorf("the order is %v, want %v", names, want)
	}
}

// A member's own report holds only if its current process made it and this node can tell that the member is up.
func TestWhoseReportIsTrusted(t *testing.T) {
	for _, c := range []struct {
		name      string
		condition membership.Condition
		place     place
		want      State
		probed    bool
	}{
		{"alive", membership.Connected, place{state: membership.Alive, answer: Silent}, Passing, false},
		{"restarted", membership.Connected, place{state: membership.Alive, old: true}, Unwatched, true},
		{"restarted, port closed", membership.Connected, place{state: membership.Alive, old: true, answer: Silent}, Lost, true},
		{"this node restarted", membership.Connected, place{state: membership.Alive, old: true, local: true}, Passing, true},
		{"suspect", membership.Connected, place{state: membership.Suspect, answer: Silent}, Passing, true},
		{"suspect, from a minority", membership.Minority, place{state: membership.Suspect}, Unwatched, true},
		{"alive, from a minority", membership.Minority, place{state: membership.Alive}, Passing, true},
		{"failed", membership.Connected, place{state: membership.Failed, answer: Accepts}, Unwatched, true},
		{"left, port closed", membership.Connected, place{state: membership.Left, answer: Silent}, Lost, true},
	} {
		c.place.says, c.place.port = Passing, 80
		list := find(c.condition, []place{c.place})
		if got, probed := list.Of("web")[0].State, len(list.Ask) > 0; got != c.want || probed != c.probed {
			t.Errorf("%s: got %v, probed %v; want %v, probed %v", c.name, got, probed, c.want, c.probed)
		}
	}
}

func TestUnreachableMembersInstances(t *testing.T) {
	for name, tc := range map[string]struct {
		place   place
		serving bool
	}{
		"its probe has just begun":   {place{port: 80, answer: NotKnown}, true},
		"only its agent is affected": {place{port: 80, answer: Accepts}, true},
		"its probe is pending":       {place{port: 80, answer: Slow}, false},
		"its probes time out":        {place{port: 80, answer: Silent}, false},
		"it cannot be probed":        {place{port: 80, elsewhere: true}, false},
	} {
		tc.place.state, tc.place.says = membership.Suspect, Passing
		places := []place{tc.place, {state: membership.Alive, says: Passing, port: 80}}
		if !find(membership.Connected, places).Of("web")[0].Serving {
			t.Errorf("%s: a mere suspicion withdraws the instance", name)
		}
		places[0].unreachable = true
		if got := find(membership.Connected, places).Of("web")[0]; got.Serving != tc.serving {
			t.Errorf("%s: serving = %v, want %v (%s)", name, got.Serving, tc.serving, got.Reason())
		}
	}
}
