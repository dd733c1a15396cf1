package cli

import (
	"maps"
	"strings"
	"testing"
	"time"

	"heartbeat/gossip/httpapi"
)

func TestLeads(t *testing.T) {
	since := time.Now().Add(-2 * time.Hour)
	voters := []httpapi.Voter{{Name: "n1", Answers: true, Leads: true}, {Name: "n2", Answers: true}, {Name: "n3", Reason: "it does not answer"}}
	agent := fakeAgent{
		"GET /v1/leads": httpapi.LeadsAnswer{Node: "n1", Voters: voters, LeaseMS: 10000, Leads: []httpapi.Lead{
			{Name: "db", Holder: "n1", Term: 1772355610, Since: &since, Waiting: []string{"n2"}}, {Name: "vip\x1b", Waiting: []string{}}}},
		"POST /v1/leads/voters":  httpapi.LeadsAnswer{Voters: voters, LeaseMS: 10000},
		"POST /v1/leads/db/move": httpapi.Lead{Name: "db", Holder: "n2"},
		"GET /lead/db":           httpapi.LeadCheckAnswer{Name: "db", Held: true},
		"GET /lead/vip":          httpapi.LeadCheckAnswer{Name: "vip"},
	}.start(t)
	empty := sampleAgent()
	empty["GET /v1/leads"] = httpapi.LeadsAnswer{Node: "n1", Leads: []httpapi.Lead{}, Voters: []httpapi.Voter{}}
	young := empty.start(t)
	view := sampleView()
	view.Members = view.Members[:1]
	empty = maps.Clone(empty)
	empty["GET /v1/members"], empty["GET /readyz"] = view, httpapi.Readiness{Reason: "joining: n2 does not answer"}
	alone := empty.start(t)
	old := sampleAgent().start(t)
	for _, tc := range []struct {
		line, address, out, err string
		code                    int
	}{
		{"leads", agent, "LEAD  HOLDER  TERM        SINCE   VOTERS  WAITING\ndb    n1      1772355610  2h ago  2 of 3  n2\nvip\ufffd  none                        2 of 3\n", "note: voter n3: it does not answer\n", 0},
		{"leads -o names", agent, "db\nvip\ufffd\n", "note: voter n3", 0},
		{"leads", young, "LEAD  HOLDER", "heartbeat lead voters n1 n2 n3 --new --address " + young, 0},
		{"leads", alone, "LEAD  HOLDER", "n1 has not joined a cluster yet and knows no voters: joining: n2 does not answer\n", 0},
		{"leads", old, "", "version does not support the request", exitFailed},
		{"lead held db", old, "", "version does not support the request", exitFailed},
		{"sessions", old, "", "version does not support the request", exitFailed},
		{"beat backup", old, "", "version does not support the request", exitFailed},
		{"drain", old, "", "version does not support the request", exitFailed},
		{"lead voters n1 n2 n3 --new", agent, "n1, n2 and n3 are the voters; the default lease is 10s", "", 0},
		{"lead voters n1 n2", agent, "", "name 1, 3 or 5", exitUsage},
		{"lead voters n1 --previous-lease 5s", agent, "", "needs --new", exitUsage},
		{"lead voters n1 --new --previous-lease 11m", agent, "", "1s to 10m", exitUsage},
		{"lead voters n1 --lease 5s", agent, "", "need --new", exitUsage},
		{"lead voters n1 --new --lease 1s", agent, "", "give 3s to 10m", exitUsage},
		{"lead move db --to n2", agent, "n2 is now the leader of db\n", "", 0},
		{"lead held db", agent, "", "", 0},
		{"lead held vip", agent, "", "", exitFailed},
		{"lead run db", agent, "", "too few arguments: heartbeat lead run NAME -- COMMAND...", exitUsage},
		{"lead run db -- no-such-program", agent, "", "cannot be run", exitUsage},
		{"address 10.0.0.9/24 --dev lo", agent, "", "", exitUsage},
	} {
		words := strings.Fields(tc.line)
		if words[0] != "address" {
			words = append([]string{"--address", tc.address}, words...)
		}
		got := run(t, words...)
		if got.code != tc.code || !strings.HasPrefix(got.stdout, tc.out) || tc.out == "" && got.stdout != "" || !strings.Contains(got.stderr, tc.err) || tc.err == "" && tc.code == 0 && got.stderr != "" {
			t.Errorf("%s: exit code %d, stdout %q, stderr %q", tc.line, got.code, got.stdout, got.stderr)
		}
	}
}

func TestLeadRecords(t *testing.T) {
	ended := time.Now().Add(-2 * time.Hour)
	agent := fakeAgent{
		"GET /v1/leads": httpapi.LeadsAnswer{Voters: []httpapi.Voter{{Name: "n1", Answers: true, Leads: true}}, Leads: []httpapi.Lead{
			{Name: "db", Eligible: []string{"n1", "n2"}, Reason: "no eligible host"},
			{Name: "job", Run: &httpapi.LeadRun{ID: "a\x1b", Node: "n2", State: "failed", Started: &ended, Ended: &ended, ExitCode: new(3)}},
		}},
		"POST /v1/leads/db/eligible": struct{}{},
		"POST /v1/leads/db/override": struct{}{},
		"POST /v1/leads/db/forget":   struct{}{},
		"GET /v1/members":            sampleView(),
	}.start(t)
	for _, tc := range []struct {
		line, want string
		code       int
	}{
		{"leads", "a\ufffd: failed (exit code 3) on n2 2h ago", 0},
		{"leads", "db has no leader: no eligible host", 0},
		{"lead eligible db", "n1\nn2\n", 0},
		{"lead eligible job", "job has no eligible set", exitFailed},
		{"lead eligible db --token 7", "cannot be empty", exitUsage},
		{"lead eligible db typo", "typo is not a known member", 0},
		{"lead forget db", "deleted the record of db", 0},
	} {
		got := run(t, append([]string{"--address", agent}, strings.Fields(tc.line)...)...)
		if got.code != tc.code || !strings.Contains(got.stdout+got.stderr, tc.want) {
			t.Errorf("%s: exit code %d, stdout %q, stderr %q", tc.line, got.code, got.stdout, got.stderr)
		}
	}
}
