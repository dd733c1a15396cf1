package cli

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/cmd/heartbeat/internal/discovery/services"
	"heartbeat/cmd/heartbeat/internal/runners/tasks"
	"heartbeat/gossip"
)

// noteUnknownServices warns about tasks whose services are neither in this host's files nor known to its agent. That is
// no error, because a service can be registered later, or on a host that has not joined yet.
func (a *app) noteUnknownServices(ctx context.Context, c *cli.Command, file string, declared tasks.Declarations) {
	settings, err := config.Resolve(agentSources(ctx, file))
	if err != nil || !slices.ContainsFunc(declared.Tasks, func(t *tasks.Task) bool { n, _ := t.Services(); return n != nil }) {
		return // the agent's check reports the error
	}
	files, _ := services.Read(settings) // likewise
	var known []string
	for _, d := range files.Services {
		known = append(known, d.Name, cmp.Or(d.ID, d.Name))
	}
	running := runningServices(ctx, c, settings)
	known = append(known, running...)
	for _, t := range declared.Tasks {
		names, local := t.Services()
		for _, name := range names {
			near := gossip.Nearest(name, known)
			// Without an agent, the services of other hosts are unknown, so only a similar name suggests a mistake.
			if !slices.Contains(known, name) && (local || running != nil || near != "") {
				a.note("%s needs the service %s, which is not defined%s", t, clean(name), near)
			}
		}
	}
}

// runningServices returns the cluster's services, or nil if the agent with these settings does not respond.
func runningServices(ctx context.Context, c *cli.Command, settings *config.Settings) (names []string) {
	api, err := localClient(c, settings)
	if api == nil || err != nil {
		return nil
	}
	defer api.Close()
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	all, err := api.Services(ctx)
	if err != nil {
		return nil
	}
	return serviceNames(all)
}
