//go:build system

package e2e

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/testtier"
)

// votingCluster has a voter and an instance of web on each host, and an eligible set.
type votingCluster struct {
	agents []*agent
	names  string
	seed   string
}

func newVotingCluster(t *testing.T, names string) *votingCluster {
	c := &votingCluster{names: names}
	for name := range strings.FieldsSeq(names) {
		web := httptest.NewServer(http.NotFoundHandler())
		t.Cleanup(web.Close)
		service := fmt.Sprintf("{name: web, port: %d}", web.Listener.Addr().(*net.TCPAddr).Port)
		a := newAgent(t, name, "SERVICES_DIR="+serviceFile(t, service), "CLUSTER_SEEDS="+c.seed)
		if info := a.start(); c.seed == "" {
			c.seed = info.Advertise
		}
		c.agents = append(c.agents, a)
	}
	first := c.agents[0]
	eventually(t, first.sees(len(c.agents), 0, 0))
	eventually(t, first.says(0, "lead voters --new --lease 3s "+names))
	eventually(t, first.says(0, "lead eligible db "+first.name))
	return c
}

// restart calls change for each agent while all are stopped.
func (c *votingCluster) restart(t *testing.T, change func(*agent)) {
	for _, a := range c.agents {
		if err := a.stop(); err != nil {
			t.Fatal(err)
		}
	}
	for _, a := range c.agents {
		change(a)
		a.start()
	}
}

func (c *votingCluster) listsOnlyItsInstances() error {
	for _, a := range c.agents {
		web, err := a.client.Service(a.t.Context(), "web", httpapi.ServiceOptions{})
		if err != nil {
			return err
		}
		var nodes []string
		for _, i := range web.Instances {
			nodes = append(nodes, i.Node)
		}
		slices.Sort(nodes)
		if strings.Join(nodes, " ") != c.names {
			return fmt.Errorf("%s lists instances on %v", a.name, nodes)
		}
	}
	return nil
}

// separationCommand returns the runbook's command that has the given text.
func separationCommand(t *testing.T, text string) string {
	runbook, err := os.ReadFile(filepath.Join(repository(t), "docs/operate/runbook.md"))
	_, section, _ := strings.Cut(string(runbook), "## Separate two clusters")
	section, _, _ = strings.Cut(section, "\n## ")
	for i, part := range strings.Split(section, "`") {
		if i%2 == 1 && strings.Contains(part, text) {
			return part
		}
	}
	t.Fatalf("the runbook has no command with %q: %v", text, err)
	return ""
}

func TestRunbookSeparatesTwoClusters(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	prune := strings.TrimPrefix(separationCommand(t, "force-leave"), "heartbeat ")
	restore := separationCommand(t, "mv ")
	for renamed, name := range []string{"the winner is renamed", "the loser is renamed"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			winner, loser := newVotingCluster(t, "a1 a2 a3"), newVotingCluster(t, "b1 b2 b3")
			both, b1 := []*votingCluster{winner, loser}, loser.agents[0]
			last := 0
			tokenGrows := func() {
				t.Helper()
				out := b1.succeed("lead", "run", "job", "--", "sh", "-c", "echo $HEARTBEAT_LEAD_TERM")
				token, err := strconv.Atoi(strings.TrimSpace(out))
				if err != nil || token <= last {
					t.Fatalf("the fencing token is %q after %d", out, last)
				}
				last = token
			}
			tokenGrows()
			b1.succeed("join", winner.seed)
			eventually(t, winner.agents[0].says(1, "status", "Separate two clusters", "voter.group-"))
			for _, a := range loser.agents {
				eventually(t, a.logged("Raft state was set aside"))
			}
			tokenGrows()

			both[renamed].restart(t, func(a *agent) { a.set("CLUSTER_NAME=second") })
			eventually(t, both[1-renamed].agents[0].says(0, strings.Replace(prune, "NAME...", both[renamed].names, 1)))
			eventually(t, b1.says(1, "status -o json", "voter_displaced"))
			loser.restart(t, func(a *agent) {
				command := strings.ReplaceAll(restore, "/var/lib/heartbeat", a.home)
				if out, err := exec.Command("sh", "-c", command).CombinedOutput(); err != nil {
					t.Fatalf("%s: %v: %s", command, err, out)
				}
			})
			for _, c := range both {
				eventually(t, c.listsOnlyItsInstances)
				eventually(t, c.agents[1].says(0, "lead eligible db", c.agents[0].name))
				eventually(t, c.agents[0].says(0, "lead forget db")) // it has no candidate, which status reports
				eventually(t, c.agents[0].says(0, "status", "3 alive"))
			}
			tokenGrows()
		})
	}
}
