package agent

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"heartbeat/gossip/httpapi"
)

func TestAdviceAfterTheOnlyVoterLostItsState(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := spawnIn(t, dir)
	request := httpapi.VotersRequest{Names: []string{"n"}, New: true}
	noError(t, failure(c.api.NameVoters(t.Context(), request)))
	noError(t, c.api.Announce(t.Context(), "v", "1")) // saves the board, which lists the voters
	c.crash(t)
	noError(t, os.Remove(filepath.Join(dir, "voter")))
	c = spawnIn(t, dir)
	eventually(t, func() string {
		status, err := c.api.Status(t.Context())
		noError(t, err)
		i := slices.IndexFunc(status.Problems, func(p httpapi.StatusProblem) bool { return p.Code == "voter_state_lost" })
		if i < 0 {
			return fmt.Sprintf("the problems are %+v", status.Problems)
		}
		if p := status.Problems[i]; p.Command != "heartbeat leads" || p.Args["command"] != "" {
			t.Errorf("status advises %+v", p)
		}
		if reason := status.Voters[0].Reason; !strings.Contains(reason, "`heartbeat lead voters n --new --gone n`") {
			t.Errorf("leads advises %q", reason)
		}
		return ""
	})
	request.Gone = request.Names
	noError(t, failure(c.api.NameVoters(t.Context(), request)))
}
