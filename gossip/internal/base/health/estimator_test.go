package health

import (
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode"
)

// replay feeds an estimator that has seen only fast answers. Each sign is a keyword or a peer, and a duration.
func replay(t *testing.T, signs string) State {
	now := time.Unix(1<<30, 0)
	e := newEstimator(now, time.Second, time.Second/2)
	for range 60 {
		e.answer(now, "a", time.Millisecond)
	}
	for sign := range strings.FieldsSeq(signs) {
		name, text, _ := strings.Cut(sign, "=")
		d, err := time.ParseDuration(text)
		if err != nil {
			t.Fatal(err)
		}
		switch name {
		case "wait":
			now = now.Add(d)
		case "suspects":
			e.probing, e.busy = true, now.Add(d)
		case "refutations":
			e.congest(now.Add(d))
		case "timer":
			e.timer(now, d)
		case "echo":
			e.echo(now, d)
		default:
			e.answer(now, name, d)
		}
	}
	return e.state(now)
}

func TestLevels(t *testing.T) {
	const late = "a=1s b=1s c=1s "
	const episode = late + "wait=1s a=1ms "
	for signs, want := range map[string]Level{
		"a=200ms b=200ms c=200ms":    Congested,
		"a=2s b=2s c=2s":             Backlogged,
		"a=1s b=1s a=1s b=1s":        Calm,
		"a=1s b=1s c=1ms c=1s":       Calm,
		"suspects=0 a=1s a=1s":       Calm,
		"suspects=0 a=1s b=1s":       Congested,
		"suspects=1s":                Busy,
		"suspects=1s timer=300ms":    Congested,
		"suspects=1s timer=50ms":     Busy,
		"timer=300ms":                Calm,
		"echo=1s":                    Congested,
		"echo=100ms":                 Calm,
		"refutations=5s a=0 wait=7s": Congested,

		late + "wait=10s a=1s wait=6s": Delayed,
		late + "wait=16s":              Congested, // it may be unable to read anything
		episode + "wait=2s":            Congested,
		episode + "wait=3s":            Recovering,
		episode + "wait=23s":           Calm,

		// Each relapse doubles the time at the floor.
		episode + "wait=4s " + episode + "wait=5s":                         Congested,
		episode + "wait=4s " + episode + "wait=6s":                         Recovering,
		episode + "wait=4s " + episode + "wait=7s " + episode + "wait=11s": Congested,
		episode + "wait=4s " + episode + "wait=1m " + episode + "wait=3s":  Recovering,
	} {
		got := replay(t, signs)
		if got.Level != want || want >= Delayed && got.Lateness == 0 {
			t.Errorf("%s: level %d with a lateness of %v, want level %d", signs, got.Level, got.Lateness, want)
		}
	}
}

func TestEachPeerVotesOnceOnSlowness(t *testing.T) {
	for _, tt := range []struct {
		name    string
		answers string // one letter per answer, oldest first; it names the peer, in upper case if late
		gone    string
		want    bool
	}{
		{"slow successor", "AbAcAdAeA", "", false},
		{"one of two peers gives all recent answers", "bAAAAAAAAA", "", false},
		{"slow node", "abcdefABACAD", "", true},
		{"slow node after the cluster shrank", "abcdeAB", "cde", true},
		{"recovered", "ABCDEabc", "", false},
		{"two of three peers", "cABAB", "", false},
		{"only peer", "AAA", "", false},
		{"alone", "AAA", "a", false},
	} {
		trips := roundTrips{timeout: time.Second / 2}
		for _, r := range tt.answers {
			trips.note(strings.ToLower(string(r)), map[bool]time.Duration{true: time.Second}[unicode.IsUpper(r)])
		}
		for _, r := range tt.gone {
			trips.forget(string(r))
		}
		if got := trips.mostTimedOut(); got != tt.want {
			t.Errorf("%s: %v, want %v", tt.name, got, tt.want)
		}
	}
}

// A host without a hardware clock boots in 1970.
func TestPausesAtAnyDate(t *testing.T) {
	for _, boot := range []time.Time{{}, time.Unix(-5, 0), time.Unix(0, 0), time.Unix(1<<33, 0)} {
		p := Pauses{Long: 10 * time.Second}
		var resumed time.Time
		for _, second := range []time.Duration{0, 1, 6, 7, 22, 23, 24} {
			p.Tick(boot.Add(second * time.Second))
			resumed = p.Awake(boot.Add(second * time.Second))
		}
		_, count, total := p.List()
		if got, want := fmt.Sprint(count, total, resumed.Sub(boot)), "2 20s 22s"; got != want {
			t.Errorf("after a boot at %s: got %s, want %s", boot.UTC(), got, want)
		}
	}
}

func TestPauses(t *testing.T) {
	start := time.Unix(1e9, 0)
	at := func(ms int) time.Time { return start.Add(time.Duration(ms) * time.Millisecond) }
	var p Pauses
	p.Tick(start)
	p.Tick(at(1010)) // a node that is alone has only the timer
	p.Awake(at(1800))
	if fresh := p.Take(); len(fresh) > 0 {
		t.Fatalf("pauses while the timer is on time: %v", fresh)
	}
	p.Awake(at(6900)) // gossip resumes before the timer fires
	p.Awake(at(6901))
	if fresh := p.Take(); len(fresh) != 1 || fresh[0] != (Pause{at(1800), 5100 * time.Millisecond}) {
		t.Fatalf("pauses: %v, want one of 5.1 s", fresh)
	}
	for i := range 1000 {
		p.Awake(at(7901 + 1000*i))
	}
	if longest, count, _ := p.List(); count != 1001 || len(longest) != MaxPauses || longest[0].At != at(1800) {
		t.Errorf("%d of %d pauses are kept, and the first is %v", len(longest), count, longest[0])
	}
}

func TestMayRelapse(t *testing.T) {
	const late = "a=1s b=1s c=1s wait=1s a=1ms "
	for signs, want := range map[string]bool{
		"suspects=2s " + late + "wait=10s":    true,
		"suspects=2s timer=300ms wait=10s":    true,
		"suspects=2s " + late + "wait=25s":    false,
		late + "wait=10s":                     false,
		"suspects=2s refutations=2s wait=10s": false,
	} {
		if got := replay(t, signs).MayRelapse; got != want {
			t.Errorf("%s: %v, want %v", signs, got, want)
		}
	}
}
