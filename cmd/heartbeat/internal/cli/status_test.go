package cli

import (
	"io"
	"strings"
	"testing"

	"heartbeat/gossip/httpapi"
)

func TestStatusWarnsOnTheLineThatAdvisesARemoval(t *testing.T) {
	missing := httpapi.StatusProblem{Code: "member_missing", Subject: "n3", Command: "heartbeat force-leave n3"}
	got := statusText(newTerminal(io.Discard), &httpapi.Status{Problems: []httpapi.StatusProblem{missing}})
	if !strings.Contains(got, "only if you know that n3 is gone for good: heartbeat force-leave n3\n") {
		t.Error(got)
	}
}
