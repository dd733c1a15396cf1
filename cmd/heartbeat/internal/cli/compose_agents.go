package cli

import (
	"context"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/urfave/cli/v3"

	"heartbeat/gossip/httpapi"
)

// composeAgentsEnv is NAME:PORT, where NAME resolves to all running agents of docker-compose.yml. The replicas of its
// scaled service have no fixed names, so the services partitions and ui find them that way. n1 to n5 have the name too:
// Docker would forward a name without containers to the host's resolver, which is slow and may know another host by it.
const composeAgentsEnv = "HEARTBEAT_COMPOSE_AGENTS"

// replicaClients returns a client for each agent behind composeAgentsEnv that is not among the command's addresses.
// There are none outside those services, or if the user has chosen addresses.
func replicaClients(ctx context.Context, c *cli.Command) (clients []*httpapi.Client, err error) {
	name, port, err := net.SplitHostPort(os.Getenv(composeAgentsEnv))
	if err != nil || strings.Join(addresses(c), ",") != os.Getenv("HEARTBEAT_ADDRESS") {
		return nil, nil
	}
	cfg, err := clientConfig(c)
	if err != nil {
		return nil, err
	}
	all, err := net.DefaultResolver.LookupHost(ctx, name)
	if err != nil {
		return nil, err
	}
	slices.Sort(all)
	known := resolveHosts(ctx, addresses(c))
	for _, ip := range all {
		if slices.Contains(known, ip) {
			continue
		}
		cfg.Address = net.JoinHostPort(ip, port)
		cfg.Verifier = verifier(c, cfg.Address)
		client, err := httpapi.NewClient(cfg)
		if err != nil {
			return clients, err
		}
		clients = append(clients, client)
	}
	return clients, nil
}

// resolveHosts returns the IP addresses that it finds within a second. The name of a stopped container may take long
// to fail, and a missed address only means that its agent is asked twice.
func resolveHosts(ctx context.Context, addresses []string) []string {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	found := make([][]string, len(addresses))
	var resolving sync.WaitGroup
	for i, address := range addresses {
		host, _, _ := net.SplitHostPort(address)
		resolving.Go(func() { found[i], _ = net.DefaultResolver.LookupHost(ctx, host) })
	}
	resolving.Wait()
	return slices.Concat(found...)
}
