package cli

import (
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"heartbeat/gossip/httpapi"
)

func TestPartitionsFromBothSides(t *testing.T) {
	side := func(node string, other httpapi.Member) string {
		agent := sampleAgent()
		agent["GET /v1/members"] = httpapi.Members{Node: node, Members: []httpapi.Member{other}}
		return " --address " + agent.start(t)
	}
	split := side("n1", httpapi.Member{Name: "n2", State: "failed"}) + side("n2", httpapi.Member{Name: "n1", State: "failed"})
	for args, want := range map[string]string{
		split:                    "Network partition: n1 | n2\n\nGROUP",
		split + " --format json": `"kind": "partition"`,
		side("n1", httpapi.Member{Name: "n2", State: "alive", Via: "n3"}): "Partial partition, of unknown extent: the queried agents reach n2 only through relays\n",
	} {
		if r := heartbeat(t, "partitions"+args); r.code != 1 || !strings.Contains(r.stdout, want) {
			t.Errorf("want exit code 1 and %q: %+v", want, r)
		}
	}
}

func TestSilentReplicaDoesNotFailPartitions(t *testing.T) {
	agent := sampleAgent()
	agent["GET /v1/members"] = httpapi.Members{Node: "n1"}
	agent["GET /v1/partitions"] = httpapi.Partitions{Node: "n1", Condition: "connected", Agree: true}
	address := agent.start(t)
	replica := net.JoinHostPort("::1", address[strings.LastIndex(address, ":")+1:]) // the agent listens only on IPv4
	t.Setenv("HEARTBEAT_ADDRESS", address)
	t.Setenv(composeAgentsEnv, replica)
	if r := heartbeat(t, "partitions"); r.code != 0 || !strings.Contains(r.stderr, replica) {
		t.Errorf("want exit code 0 and a note about %s: %+v", replica, r)
	}
}

func TestPartitions(t *testing.T) {
	agree := httpapi.Partitions{Node: "n1", Condition: "connected", At: at, Agree: true, Silent: []string{}, NoDigest: []string{}, Failed: []string{},
		Groups: []httpapi.PartitionGroup{{Sum: "245d2e6f30580d2b", Held: 3, Own: true, Nodes: []string{"n1", "n2", "n3"}}}}
	differ := agree
	differ.Agree, differ.Silent, differ.NoDigest, differ.NotAsked, differ.Unknown = false, []string{"n4"}, []string{"plain\x1b"}, 7, 2
	var many []string
	for i := range 30 {
		many = append(many, fmt.Sprint("m", i+1))
	}
	differ.Groups = append([]httpapi.PartitionGroup{}, differ.Groups[0], httpapi.PartitionGroup{Sum: "00000000000000ff", Held: 30, Nodes: many})
	half := agree
	half.Failed = []string{"n4", "n5"}
	silent := agree // as an agent of an older version says it
	silent.Groups = []httpapi.PartitionGroup{{Sum: "245d2e6f30580d2b", Held: 5, Own: true, Nodes: []string{"n1"}}}
	silent.Silent = []string{"n2", "n3", "n4", "n5"}
	alone := silent
	alone.Agree, alone.Silent, alone.Failed = false, []string{}, silent.Silent
	for _, tt := range []struct {
		golden, line string
		answer       httpapi.Partitions
		complaint    string // empty: exit code 0
	}{
		{"partitions.txt", "partitions", agree, ""},
		{"partitions.json", "partitions --format json", agree, ""},
		{"partitions-half.txt", "partitions", half, ""},
		{"partitions-differ.txt", "partitions", differ, "have different views"},
		{"partitions-silent.txt", "partitions", silent, "4 of 4 members did not answer"},
		{"partitions-alone.txt", "partitions", alone, "no other member reported its view to n1"},
	} {
		t.Run(tt.golden, func(t *testing.T) {
			agent := sampleAgent()
			agent["GET /v1/partitions"] = tt.answer
			view := httpapi.Members{Node: "n1"}
			for _, name := range tt.answer.Failed {
				view.Members = append(view.Members, httpapi.Member{Name: name, State: "failed"})
			}
			agent["GET /v1/members"] = view
			r := heartbeat(t, "--address "+agent.start(t)+" "+tt.line)
			if wrong := tt.complaint != ""; (r.code == 1) != wrong || (r.stderr != "") != wrong || !strings.Contains(r.stderr, tt.complaint) {
				t.Errorf("exit code %d, stderr %q, want %q", r.code, r.stderr, tt.complaint)
			}
			golden(t, "render/"+tt.golden, r.stdout)
		})
	}
	agent := sampleAgent()
	agent["GET /v1/partitions"] = httpapi.Problem{Type: httpapi.ProblemNoDigest, Title: "digests are turned off", Status: http.StatusConflict, Detail: "digests are turned off"}
	if r := heartbeat(t, "--address "+agent.start(t)+" partitions"); r.code == 0 || !strings.Contains(r.stderr, "digests are turned off") {
		t.Errorf("without digests: exit code %d, stderr %q", r.code, r.stderr)
	}
}
