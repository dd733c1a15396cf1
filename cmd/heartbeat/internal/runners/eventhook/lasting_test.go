package eventhook

import (
	"strings"
	"testing"
	"time"

	"heartbeat/gossip/httpapi"
)

var start = time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC)

func moment(text string) time.Time {
	d, err := time.ParseDuration(text)
	if err != nil {
		panic(err)
	}
	return start.Add(d)
}

// TestLasting plays lines "MOMENT KIND [NAME STATE|CONDITION]", and "MOMENT due", with failures told after ten minutes. What is told stands after an arrow.
func TestLasting(t *testing.T) {
	for name, story := range map[string]string{
		"it lasts": `
			1m failed n1 failed
			10m59s due
			11m due => failed n1
			12m due
			13m joined n1 alive => joined n1`,
		"it is back in time": `
			1m failed n1 failed
			5m joined n1 alive
			20m due`,
		"it fails again": `
			1m failed n1 failed
			5m joined n1 alive
			6m failed n1 failed
			11m due
			16m due => failed n1`,
		"an operator has removed it": `
			1m failed n1 failed
			2m left n1 left => left n1
			20m due`,
		"others go on": `
			1m failed n1 failed
			2m failed n2 failed
			3m suspected n3 suspect => suspected n3
			11m due => failed n1
			20m due => failed n2`,
		"the node was cut off meanwhile": `
			1m failed n1 failed
			9m condition minority => condition
			20m due
			30m condition connected => condition
			39m due
			40m due => failed n1`,
		"the node is not well": `
			1m condition degraded => condition
			2m failed n1 failed
			60m due`,
		"its tags change while it has failed": `
			1m failed n1 failed
			2m updated n1 failed => updated n1
			11m due => failed n1`,
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLasting(10 * time.Minute)
			l.Sync(&httpapi.Members{Condition: "connected", At: start})
			for line := range strings.Lines(strings.TrimSpace(story)) {
				did, want, _ := strings.Cut(strings.TrimSpace(line), "=>")
				if got := play(l, strings.Fields(did)); got != strings.TrimSpace(want) {
					t.Fatalf("%s told %q", line, got)
				}
			}
		})
	}
}

func play(l *Lasting, words []string) string {
	var told []httpapi.Event
	switch at := moment(words[0]); words[1] {
	case "due":
		if next := l.Next(); next.IsZero() || next.After(at) {
			return ""
		}
		told = l.Due(at)
	case "condition":
		if ev, now := l.Take(httpapi.Event{Kind: "condition", At: at, Condition: words[2]}); now {
			told = append(told, ev)
		}
	default:
		if ev, now := l.Take(httpapi.Event{Kind: words[1], At: at, Member: &httpapi.Member{Name: words[2], State: words[3]}}); now {
			told = append(told, ev)
		}
	}
	var text []string
	for _, ev := range told {
		text = append(text, strings.TrimPrefix(subject(ev), "condition "))
	}
	return strings.Join(text, ", ")
}

// TestLastingSync looks at a whole view: at the start, and after events were missed.
func TestLastingSync(t *testing.T) {
	l := NewLasting(10 * time.Minute)
	member := func(name, state, since string) httpapi.Member {
		return httpapi.Member{Name: name, State: state, Since: moment(since)}
	}
	l.Sync(&httpapi.Members{Condition: "connected", At: moment("20m"), Members: []httpapi.Member{
		member("old", "failed", "0s"), member("new", "failed", "15m"), member("well", "alive", "0s"),
	}})
	if _, now := l.Take(httpapi.Event{Kind: "failed", At: moment("21m"), Member: &httpapi.Member{Name: "well", State: "failed"}}); now {
		t.Error("a failure was told at once")
	}
	l.Sync(&httpapi.Members{Condition: "connected", At: moment("35m"), Members: []httpapi.Member{
		member("old", "failed", "0s"), member("new", "failed", "15m"), member("well", "alive", "22m"),
	}})
	due := l.Due(moment("35m"))
	if len(due) != 1 || due[0].Member.Name != "new" || !due[0].At.Equal(moment("15m")) {
		t.Errorf("told were %+v, want the failure of new alone", due)
	}
	if next := l.Next(); !next.IsZero() {
		t.Errorf("something is still to be told at %v", next)
	}
}
