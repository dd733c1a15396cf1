//go:build unix

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"heartbeat/gossip/httpapi"
	"heartbeat/simulator/testtier"
)

// The table of older-releases.md: n1 has the instances, n2 stays on f3e54e8, and n3 is upgraded.
func TestOldAgentsBesideNewInstances(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	_, old := buildCommit(t, firstWithServices)
	c := &mixedCluster{upgrading: startOld(t, old, 3), old: old}
	n1, n2, n3 := c.agents[0], c.agents[1], c.agents[2]
	dir := t.TempDir()
	n1.env = append(n1.env, "HEARTBEAT_SERVICES_DIR="+dir)
	define := func(plain int, text string) {
		for i := range plain {
			text += fmt.Sprintf("- {name: app%d}\n", i)
		}
		if err := os.WriteFile(filepath.Join(dir, "all.yaml"), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	// lists waits until the agent lists between least and most instances, of which all or none serve.
	lists := func(a *agent, least, most int, serve bool) {
		t.Helper()
		eventually(t, func() error {
			all, err := a.client.Services(t.Context())
			if err != nil {
				return err
			}
			total := 0
			for _, s := range all.Services {
				total += s.Total
				if (s.Serving > 0) != (serve && s.Name != "spare") {
					return fmt.Errorf("%s lists %+v", a.name, s)
				}
			}
			if total < least || total > most {
				return fmt.Errorf("%s lists %d instances, want %d to %d", a.name, total, least, most)
			}
			return nil
		})
	}
	const modern = `- {name: web, id: web-a, port: 8001}
- {name: web, id: web-b, port: 8002}
- {name: dns, port: 8003, protocol: udp}
- {name: db, port: 8004, address: db.test}
- {name: spare, port: 8005, weight: 0}
`
	define(63, "")
	c.restart(n1, program)
	lists(n2, 63, 63, true)

	define(10, modern)
	c.run(n1, "reload")
	lists(n2, 11, 11, true)
	if web, err := n2.client.Service(t.Context(), "web", httpapi.ServiceOptions{}); err != nil || len(web.Instances) != 1 {
		t.Errorf("the old agent has web as %+v: %v", web, err)
	}

	define(251, modern)
	c.run(n1, "reload")
	lists(n2, 20, 51, true)
	c.run(n1, "drain --wait")
	lists(n2, 20, 51, false)
	c.restart(n3, program)
	lists(n3, 256, 256, false)
	c.run(n1, "undrain")
	lists(n2, 20, 51, true)
	lists(n3, 256, 256, true)

	define(63, "") // the old program restores a saved state that is full of pages
	c.restart(n1, old)
	for _, a := range c.agents {
		lists(a, 63, 63, true)
	}
}
