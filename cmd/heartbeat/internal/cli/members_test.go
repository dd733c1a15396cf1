package cli

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"heartbeat/gossip/httpapi"
)

func TestMembersAsksForEveryState(t *testing.T) {
	asked := make(chan string, 1)
	address := fakeAgent{"GET /v1/members": http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked <- strings.Join(r.URL.Query()["state"], ",")
		httpapi.WriteJSON(w, sampleView())
	})}.start(t)
	if r := heartbeat(t, "members --state alive,suspect -status left|failed -a "+address); r.code != 0 {
		t.Fatal(r.stderr)
	}
	if got := <-asked; got != "alive,suspect,left,failed" {
		t.Errorf("it asked for the states %q", got)
	}
}

func TestMembersCountsTheGoneOnATerminal(t *testing.T) {
	view := sampleView()
	for i := range 290 {
		view.Members = append(view.Members, httpapi.Member{Name: fmt.Sprint("w", i), State: "left"})
	}
	line := "members -a " + fakeAgent{"GET /v1/members": view}.start(t)
	const footer = "\n2 alive, 1 suspect, 1 failed, 291 left; --state alive lists only the live members\n"
	if out := coloured(t, line); !strings.HasSuffix(out, footer) {
		t.Errorf("the counts are missing:\n%s", out)
	}
	for name, out := range map[string]string{
		"a pipe": heartbeat(t, line).stdout, "JSON": coloured(t, line+" --json"), "--state": coloured(t, line+" --state left"),
	} {
		if strings.Contains(out, footer) {
			t.Errorf("%s has the counts", name)
		}
	}
}

func TestMembersExplainsARegularExpression(t *testing.T) {
	address := fakeAgent{"GET /v1/members": httpapi.Members{Total: 3}}.start(t)
	if r := heartbeat(t, "members -name web.* -a "+address); !strings.Contains(r.stderr, "not regular expressions") {
		t.Errorf("%+v", r)
	}
}
