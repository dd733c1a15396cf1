package partition

import (
	"fmt"
	"strings"
	"testing"

	"heartbeat/gossip/httpapi"
)

// parseViews reads views that are separated by semicolons. Each begins with its own node. A member is alive unless a
// state follows its one-letter name: - failed, ? suspect, ! unreachable, ~ on probation, . left, >x relayed by x.
func parseViews(text string) []*httpapi.Members {
	views := []*httpapi.Members{nil}
	for line := range strings.SplitSeq(text, "; ") {
		v := &httpapi.Members{Node: line[:1]}
		for word := range strings.FieldsSeq(line) {
			mark, via, _ := strings.Cut(word[1:], ">")
			state := map[string]string{"": "alive", "-": "failed", "~": "failed", "?": "suspect", "!": "suspect", ".": "left"}[mark]
			v.Members = append(v.Members, httpapi.Member{Name: word[:1], State: state, Via: via, Unreachable: mark == "!", Probation: mark == "~"})
		}
		views = append(views, v)
	}
	return views
}

func TestDiagnose(t *testing.T) {
	for _, c := range []struct {
		name, views string
		kind        Kind
		summary     string
	}{
		{"healthy", "a b c.; b a c.", None, ""},
		{"the same agent twice", "a b; a b", None, ""},
		{"suspicion", "a b?; b a?", None, ""},
		{"probation", "a b~; b a", None, ""},
		{"one side", "a b c- d-; b a c- d-", OneSided, "No contact with c, d;"},
		{"both sides", "c d a- b-; a b c- d-", Complete, ": a, b | c, d"},
		{"a split and a crash", "a b- c-; b a! c-", Complete, ": a | b"},
		{"three sides", "a b- c-; b a- c-; c a- b-", Complete, ": a | b | c"},
		{"a slow minority", "a b? c; b c a-; c b a-", Complete, ": a | b, c"},
		{"after a pause", "a b c; b c a-", Unsettled, "views: a."},
		{"a bridge without relays", "a b c-; b a c; c b a-", Unsettled, "views: a, c."},
		{"strangers", "a b; c d", Separate, ": a, b | c, d"},
		{"partial", "a b c d>c e>c; b a c d>a e>c; d e c a>c b>c", Partial, "reach a, b, d, e only"},
		{"partial from one side", "a b c>b", Partial, "reach c only"},
		{"two cuts", "a b>e c d e; c a b d>e e", Partial, "reach b, d only"},
	} {
		if f := Diagnose(parseViews(c.views)); f.Kind != c.kind || !strings.Contains(f.Summary, c.summary) {
			t.Errorf("%s: %+v, want %s with %q", c.name, f, c.kind, c.summary)
		}
	}
}

func TestIncidentsReplaceTheLinksThatOneAgentKnows(t *testing.T) {
	cut := httpapi.Incident{Kind: "broken", From: []string{"a", "b"}, To: []string{"d", "e"}, Relays: []string{"c"}}
	for _, views := range []string{"a b c d>b e", "c a b d e"} {
		f := Diagnose(parseViews(views)).With(&httpapi.Status{Headline: "headline", Incidents: []httpapi.Incident{cut}})
		if got := fmt.Sprintln(f.Kind, f.Summary, f.Cuts); got != "partial headline [{[a b] [d e] [c]}]\n" {
			t.Errorf("%s: %s", views, got)
		}
	}
}

func TestLossIsNoPartitionAndUnknownNoSuccess(t *testing.T) {
	for kind, incomplete := range map[string]bool{"lossy": false, "unknown": true} {
		i := httpapi.Incident{Kind: kind, From: []string{"a"}, To: []string{"b"}}
		f := Diagnose(parseViews("a b c")).With(&httpapi.Status{Headline: kind, Incidents: []httpapi.Incident{i}})
		if f.Divided() || f.Incomplete != incomplete {
			t.Errorf("%s: %+v", kind, f)
		}
	}
}
