package agent

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip/httpapi"
)

func (c *child) stopCleanly(t *testing.T) {
	t.Helper()
	c.signal(t, syscall.SIGTERM)
	if status := c.exit(t); status != 0 {
		t.Fatalf("exit status %d", status)
	}
}

func copyOfDir(t *testing.T, dir string) string {
	t.Helper()
	clone := t.TempDir()
	noError(t, os.CopyFS(clone, os.DirFS(dir)))
	noError(t, os.Chmod(filepath.Join(clone, config.OwnKeyringName), 0o600)) // CopyFS does not keep modes
	return clone
}

func TestCloneReportsOnlyStateThatClientsHaveMade(t *testing.T) {
	t.Parallel()
	definitions := t.TempDir()
	noError(t, os.WriteFile(filepath.Join(definitions, "web.yaml"), []byte("{name: web}"), 0o600))
	register := func(name string) func(*httpapi.Client) error {
		return func(api *httpapi.Client) error {
			return api.RegisterService(t.Context(), httpapi.ServiceRegistration{Name: name})
		}
	}
	for name, tt := range map[string]struct {
		change func(*httpapi.Client) error
		lost   []string
	}{
		"nothing":         {change: func(*httpapi.Client) error { return nil }},
		"the task runner": {change: register("heartbeat-tasks")},
		"a registration":  {change: register("db"), lost: []string{servicesName}},
		"a drain of the node": {lost: []string{servicesName}, change: func(api *httpapi.Client) error {
			_, err := api.Drain(t.Context(), "", httpapi.Drain{})
			return err
		}},
		"an announcement": {lost: []string{"board"}, change: func(api *httpapi.Client) error {
			return api.Announce(t.Context(), "deploy", "v2")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			image, settings := t.TempDir(), "services: {dir: "+definitions+"}\ndata_dir: "
			builder := spawn(t, childFile("builder", reservedPort(t)+settings+image))
			waitInstances(t, builder.api, "web", "builder/web:passing+")
			noError(t, tt.change(builder.api))
			builder.stopCleanly(t)
			spawn(t, childFile("n", reservedPort(t)+settings+copyOfDir(t, image))).waitLost(t, tt.lost...)
		})
	}
}

// A data directory starts on another host under its old name, and is then renamed.
func TestRenameAfterAMoveKeepsServicesUnlessTheNameWasTaken(t *testing.T) {
	t.Parallel()
	for _, originalRuns := range []bool{true, false} {
		t.Run(fmt.Sprint("the original runs: ", originalRuns), func(t *testing.T) {
			seed, dir := spawn(t, childFile("seed", reservedPort(t))), t.TempDir()
			settings := "cluster: {seeds: ['" + seed.gossip + "']}\ndata_dir: "
			file := childFile("original", reservedPort(t)+settings+dir)
			original := spawn(t, file)
			waitState(t, seed.api, "original", "alive")
			noError(t, original.api.RegisterService(t.Context(), httpapi.ServiceRegistration{Name: "db"}))
			original.stopCleanly(t)
			waitState(t, seed.api, "original", "left")
			settings = reservedPort(t) + settings + copyOfDir(t, dir)
			outcome := "joined the cluster"
			if originalRuns {
				spawn(t, file)
				waitState(t, seed.api, "original", "alive")
				outcome = "no seed has accepted this node"
			}
			for range 2 {
				second := spawn(t, childFile("original", settings))
				second.log.wait(t, outcome)
				second.stopCleanly(t)
			}
			renamed := spawn(t, childFile("n", settings))
			waitState(t, seed.api, "n", "alive")
			if originalRuns {
				waitInstances(t, renamed.api, "db", "original/db:passing+")
			}
			if err := renamed.api.RemoveService(t.Context(), "db"); (err != nil) != originalRuns {
				t.Errorf("removing the original's service from the renamed node: %v", err)
			}
		})
	}
}

// The same directory starts at another address under its old name, is not accepted, and is then renamed.
func TestRenameAfterANewAddressKeepsServicesUnlessTheNameWasTaken(t *testing.T) {
	t.Parallel()
	for _, taken := range []bool{true, false} {
		t.Run(fmt.Sprint("the name is taken: ", taken), func(t *testing.T) {
			dir := "data_dir: " + t.TempDir() + "\n"
			original := spawn(t, childFile("original", reservedPort(t)+dir))
			noError(t, original.api.RegisterService(t.Context(), httpapi.ServiceRegistration{Name: "db"}))
			original.stopCleanly(t)
			settings := reservedPort(t) + dir
			seeds := []string{original.gossip} // nothing answers there
			if taken {
				seeds = append(seeds, spawn(t, childFile("original", reservedPort(t))).gossip, original.gossip)
			}
			for _, seed := range seeds {
				moved := spawn(t, childFile("original", settings+"cluster: {seeds: ['"+seed+"']}"))
				moved.log.wait(t, "no seed has accepted this node")
				moved.stopCleanly(t)
			}
			renamed := spawn(t, childFile("n", settings))
			if err := renamed.api.RemoveService(t.Context(), "db"); (err != nil) != taken {
				t.Errorf("removing the original's service from the renamed node: %v", err)
			}
		})
	}
}
