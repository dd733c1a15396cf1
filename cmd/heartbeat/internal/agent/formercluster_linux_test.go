package agent

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"heartbeat/gossip/httpapi"
)

// Each start has a new address, as a replaced pod has.
func TestLossAfterAChangeOfClusterNamesTheFormerOne(t *testing.T) {
	t.Parallel()
	const remedy = `they belong to the former cluster "former": to get them back, set cluster.name to that and restart ` +
		"the agent. Otherwise, create them again"
	dir := t.TempDir()
	c := spawnIn(t, dir, "cluster: {name: former}")
	noError(t, c.api.RegisterService(t.Context(), httpapi.ServiceRegistration{Name: "db"}))
	_, err := c.api.OpenSession(t.Context(), httpapi.SessionRequest{ID: "client", TTLMS: 3_600_000})
	noError(t, err)
	c.stopCleanly(t)

	for range 2 { // the remedy survives a restart
		c = spawnIn(t, dir, "cluster: {name: other}")
		text := c.waitLost(t, servicesName, sessionsFile)
		for _, advice := range strings.SplitAfter(text, ".corrupt-*")[:2] {
			if !strings.Contains(advice, remedy) {
				t.Errorf("status advises a removal without the remedy: %s", advice)
			}
		}
		c.stopCleanly(t)
	}

	c = spawnIn(t, dir, "cluster: {name: former}")
	c.waitLost(t)
	noError(t, c.api.RemoveService(t.Context(), "db"))
	c.stopCleanly(t)

	noError(t, os.WriteFile(filepath.Join(dir, servicesName), nil, 0o600))
	if text := spawnIn(t, dir, "cluster: {name: former}").waitLost(t, servicesName); strings.Contains(text, "cluster.name") {
		t.Errorf("no name restores a damaged file: %s", text)
	}
}
