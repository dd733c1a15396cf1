package eventhook

import (
	"maps"
	"slices"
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

// TestFailures plays lines "MOMENT KIND [NAME STATE|CONDITION]", and "MOMENT due [RESULT [pair]]", which asks a node
// with that majority. What is reported stands after an arrow. The first line has the options.
func TestFailures(t *testing.T) {
	for name, story := range map[string]string{
		"it lasts": `10m
			1m failed n1 failed
			10m59s due
			11m due => failed n1
			12m due
			13m joined n1 alive => joined n1`,
		"it is back in time": `10m
			1m failed n1 failed
			5m joined n1 alive
			20m due`,
		"it fails again": `10m
			1m failed n1 failed
			5m joined n1 alive
			6m failed n1 failed
			11m due
			16m due => failed n1`,
		"it fails again while the stream is behind": `10m
			1m failed n1 failed
			6m unseen n1 failed
			11m due
			16m due => failed n1`,
		"an operator has removed it": `10m
			1m failed n1 failed
			2m left n1 left => left n1
			20m due`,
		"others go on": `10m
			1m failed n1 failed
			2m failed n2 failed
			3m suspected n3 suspect => suspected n3
			11m due => failed n1
			20m due => failed n2`,
		"the node was cut off meanwhile": `10m
			1m failed n1 failed
			9m condition minority => condition
			20m due lost
			30m condition connected => condition
			39m due
			40m due => failed n1`,
		"the node loses a tie": `10m
			1m failed n1 failed
			20m due lost
			29m due
			30m due => failed n1`,
		"a doubt does not restart the count": `10m
			1m failed n1 failed
			5m due pending
			11m due => failed n1`,
		"the node is not well": `10m
			1m condition degraded => condition
			2m failed n1 failed
			60m due`,
		"its tags change while it has failed": `10m
			1m failed n1 failed
			2m updated n1 failed => updated n1
			11m due => failed n1`,
		"a pair does not confirm a lasting failure": `10m
			1m failed n1 failed
			20m due lost pair`,
		"a pager ignores the majority": `10m without
			1m condition isolated => condition
			1m failed n1 failed
			10m due lost
			11m due lost => failed n1`,
		"a plain hook with a majority": `0s
			1m condition degraded => condition
			1m failed n1 failed
			1m due => failed n1`,
		"a plain hook in a pair": `0s
			1m condition isolated => condition
			1m failed n1 failed
			1m due lost pair => failed n1`,
		"a plain hook waits for the rest to heal": `0s
			1m failed n1 failed
			1m failed n2 failed
			1m failed n3 failed
			2m due lost
			2m joined n1 alive => joined n1
			2m19s due
			2m19s joined n2 alive => joined n2
			2m20s due => failed n3`,
		"a member on probation has returned": `0s
			1m failed n1 failed
			2m due lost
			1m unseen n1 probation
			3m due`,
		"a resumed hook sees that the node was cut off": `0s
			1m failed n1 failed
			1m condition isolated => condition
			5m condition connected => condition
			5m1s due
			5m20s due => failed n1`,
		"a member has returned before its failure is read": `0s
			1m failed n1 failed
			2m unseen n1 alive
			3m due`,
		"a restarted agent learns of a reported failure again": `0s
			1m failed n1 failed
			1m due => failed n1
			1m2s failed n1 failed
			9m due
			10m failed n1 failed
			10m due => failed n1`,
		"it fails again right after a report": `0s
			1m failed n1 failed
			1m due => failed n1
			1m1s joined n1 alive => joined n1
			1m2s failed n1 failed
			1m2s due => failed n1`,
		"a failure in a gap is reported once": `0s
			1m unseen n1 failed
			3m unseen n2 failed
			2m adopt
			4m due => failed n2
			3m failed n2 failed
			4m due`,
	} {
		t.Run(name, func(t *testing.T) {
			options, story, _ := strings.Cut(story, "\n")
			lasts, without := strings.CutSuffix(options, " without")
			n := node{condition: "connected", members: map[string]httpapi.Member{}}
			l := &Failures{For: moment(lasts).Sub(start), WithoutMajority: without}
			for line := range strings.Lines(story) {
				did, want, _ := strings.Cut(strings.TrimSpace(line), "=>")
				if got := n.play(l, strings.Fields(did)); got != strings.TrimSpace(want) {
					t.Fatalf("%s reported %q", line, got)
				}
			}
		})
	}
}

type node struct {
	condition string
	members   map[string]httpapi.Member
}

func (n *node) play(l *Failures, words []string) string {
	var told []httpapi.Event
	view := &httpapi.Members{Members: slices.Collect(maps.Values(n.members))}
	switch at := moment(words[0]); words[1] {
	case "due":
		l.Observe(n.condition, httpapi.Majority{Result: append(words, "won")[2], Pair: slices.Contains(words, "pair")}, at)
		if l.AnyDue(at) {
			told = l.Due(view, at)
		}
		for _, ev := range told {
			l.Done(ev)
		}
	case "adopt":
		l.Adopt(view, at)
	case "condition":
		ev := httpapi.Event{Kind: "condition", At: at, Condition: words[2], ConditionBefore: n.condition}
		n.condition = words[2]
		if l.Take(ev) {
			told = append(told, ev)
		}
	default:
		m := httpapi.Member{Name: words[2], State: words[3], Since: at}
		if m.State == "probation" {
			m.State, m.Probation = "failed", true
		}
		if words[1] != "updated" {
			n.members[m.Name] = m
		}
		if ev := (httpapi.Event{Kind: words[1], At: at, Member: &m}); words[1] != "unseen" && l.Take(ev) {
			told = append(told, ev)
		}
	}
	var text []string
	for _, ev := range told {
		text = append(text, subject(ev))
	}
	return strings.Join(text, ", ")
}
