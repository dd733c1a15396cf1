package promises

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"heartbeat/cmd/heartbeat/internal/cli"
	"heartbeat/gossip/httpapi"
)

// TestExitCodes keeps what scripts branch on.
func TestExitCodes(t *testing.T) {
	node := startNode(t)
	api := func(ready bool, token string) string {
		server, err := httpapi.New(httpapi.ServerConfig{Node: node, Ready: func() (bool, string) { return ready, "joining" }, Token: token})
		if err != nil {
			t.Fatal(err)
		}
		address, _ := serve(t, server.Serve)
		return " --address " + address
	}
	well, unready, guarded := api(true, ""), api(false, ""), api(true, strings.Repeat("secret", 8))
	nobody := " --address unix:" + filepath.Join(t.TempDir(), "nobody.sock")
	for _, c := range []struct {
		code  int
		means string
		line  string
	}{
		{0, "done", "members" + well},
		{1, "the operation failed", "force-leave n1" + well},
		{1, "what was asked for does not hold", "health --ready" + unready},
		{2, "no such verb", "memberz"},
		{2, "no such flag", "members --colour"},
		{2, "a value that is not possible", "members --format xml" + well},
		{2, "a configuration that is wrong", "config check " + old("scenario.yaml")},
		{3, "no agent answers", "members" + nobody},
		{4, "the token is missing", "members" + guarded},
		{5, "no such member", "info n9" + well},
	} {
		if code, _, stderr := heartbeat(t, c.line); code != c.code {
			t.Errorf("%s: heartbeat %s ended with %d, not with %d: %s", c.means, c.line, code, c.code, stderr)
		}
	}
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	var out strings.Builder
	if code := cli.Run(interrupted, strings.Fields("heartbeat members"+well), strings.NewReader(""), &out, &out); code != 130 {
		t.Errorf("interrupted: ended with %d, not with 130: %s", code, &out)
	}
}
