package compose

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"

	"heartbeat/simulator/inject/docker"
	"heartbeat/simulator/scenario"
)

// maxGrown is the largest cluster that the engine creates containers for. All containers share the kernel's neighbor
// table, which starts to evict entries at 512, and n nodes need about n² of them.
const maxGrown = 20

// copyLabel marks the containers that the engine has created. Its value is the Compose project.
const copyLabel = "heartbeat.copy"

// copies are the nodes beyond those of the compose file. Each is a copy of the services net1 and sim1 at the next
// addresses, so that it also has the settings of any override file.
type copies struct {
	docker         *docker.Client
	project        string
	sidecar, agent docker.Container
}

// grow adds nodes until there are n. The caller holds the lease, so any copies that already exist are a killed run's.
func (e *Engine) grow(ctx context.Context, n int) (err error) {
	if n <= len(e.nodes) {
		return nil
	}
	if e.copies == nil {
		if e.copies, err = findOriginals(ctx); err != nil {
			return fmt.Errorf("more than %d nodes need the Docker socket (see HB_DOCKER_SOCKET and HB_DOCKER_GID), "+
				"so grant it or pass --set nodes=%d: %w", len(e.nodes), len(e.nodes), err)
		}
		if err := e.copies.remove(ctx); err != nil {
			return err
		}
	}
	var starting errgroup.Group
	starting.SetLimit(4)
	for i := len(e.nodes); i < n; i++ {
		starting.Go(func() error { return e.copies.start(ctx, i) })
	}
	if err := starting.Wait(); err != nil {
		return fmt.Errorf("cannot add containers to the cluster: %w", err)
	}
	first := e.cfg.Nodes[0]
	for i := len(e.nodes); i < n; i++ {
		r := e.copies.renumber(i)
		if err := e.add(Node{Gossip: offset(first.Gossip, i), Sidecar: r.Replace(first.Sidecar), API: r.Replace(first.API)}); err != nil {
			return err
		}
	}
	return nil
}

// shrink removes the nodes that grow has added.
func (e *Engine) shrink() error {
	if e.copies == nil {
		return nil
	}
	err := e.copies.remove(context.Background())
	e.nodes, e.copies = e.declared, nil
	return err
}

func findOriginals(ctx context.Context) (*copies, error) {
	client, err := docker.New(ctx)
	if err != nil {
		return nil, err
	}
	self, err := client.Self(ctx)
	if err != nil {
		return nil, err
	}
	c := &copies{docker: client, project: self.Config.Labels[docker.ProjectLabel]}
	for service, into := range map[string]*docker.Container{"net1": &c.sidecar, "sim1": &c.agent} {
		list, err := client.List(ctx, docker.ProjectLabel+"="+c.project, docker.ServiceLabel+"="+service)
		if err != nil {
			return nil, err
		}
		list = slices.DeleteFunc(list, func(s docker.Summary) bool { return !s.IsService() })
		if len(list) == 0 {
			return nil, fmt.Errorf("the project %q has no service %s to copy", c.project, service)
		}
		if *into, err = client.Inspect(ctx, list[0].ID); err != nil {
			return nil, err
		}
	}
	return c, nil
}

func offset(a netip.Addr, by int) netip.Addr {
	for range by {
		a = a.Next()
	}
	return a
}

// renumber replaces the first node's addresses with those of node i.
func (c *copies) renumber(i int) *strings.Replacer {
	var pairs []string
	for _, e := range c.sidecar.NetworkSettings.Networks {
		for _, text := range []string{e.IPAddress, e.GlobalIPv6Address} {
			if a, err := netip.ParseAddr(text); err == nil {
				pairs = append(pairs, text, offset(a, i).String())
			}
		}
	}
	return strings.NewReplacer(pairs...)
}

// start starts the two containers of node i.
func (c *copies) start(ctx context.Context, i int) error {
	sidecar, agent, r := c.sidecar, c.agent, c.renumber(i)
	networks := map[string]docker.Endpoint{}
	for name, e := range sidecar.NetworkSettings.Networks {
		networks[name] = docker.Endpoint{IPAddress: r.Replace(e.IPAddress), GlobalIPv6Address: r.Replace(e.GlobalIPv6Address)}
	}
	sidecar.HostConfig.ExtraHosts = strings.Fields(r.Replace(strings.Join(sidecar.HostConfig.ExtraHosts, " ")))
	id, err := c.run(ctx, "net"+strconv.Itoa(i+1), sidecar, networks)
	if err != nil {
		return err
	}
	agent.HostConfig.NetworkMode, agent.HostConfig.PidMode = "container:"+id, "container:"+id
	agent.Config.Env = nil
	for _, pair := range c.agent.Config.Env {
		name, value, _ := strings.Cut(pair, "=")
		if name == variable("node.name") {
			value = scenario.NodeName(i)
		} else if a, err := netip.ParseAddr(value); err == nil && name == variable("network.bind") {
			value = r.Replace(a.String())
		}
		agent.Config.Env = append(agent.Config.Env, name+"="+value)
	}
	_, err = c.run(ctx, "sim"+strconv.Itoa(i+1), agent, nil)
	return err
}

// run starts a copy. It keeps the project's labels, so that `down --remove-orphans` removes it after a killed run.
func (c *copies) run(ctx context.Context, service string, of docker.Container, networks map[string]docker.Endpoint) (string, error) {
	of.Config.Image, of.HostConfig.VolumesFrom = of.Image, []string{of.ID}
	of.Config.Labels = maps.Clone(of.Config.Labels)
	of.Config.Labels[docker.ServiceLabel], of.Config.Labels[copyLabel] = service, c.project
	id, err := c.docker.Create(ctx, c.project+"-"+service, of.Config, of.HostConfig, networks)
	if err != nil {
		return "", err
	}
	return id, c.docker.Start(ctx, id)
}

func (c *copies) remove(ctx context.Context) error {
	list, err := c.docker.List(ctx, copyLabel+"="+c.project)
	var removing errgroup.Group
	for _, container := range list {
		removing.Go(func() error { return c.docker.Remove(ctx, container.ID) })
	}
	return errors.Join(err, removing.Wait())
}
