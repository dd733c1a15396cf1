package containerfault

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"heartbeat/gossip/usertext/words"
	"heartbeat/simulator/internal/docker"
)

// resolve sets the partition's project and targets.
func (h *Host) resolve(ctx context.Context, p *Partition) error {
	services, err := h.docker.List(ctx, docker.ServiceLabel)
	if err != nil {
		return err
	}
	services = slices.DeleteFunc(services, func(s docker.Summary) bool { return !s.IsService() })
	project := h.project
	if project == "" {
		if project, err = chooseProject(services, slices.Concat(p.Groups...)); err != nil {
			return err
		}
	}
	services = slices.DeleteFunc(services, func(s docker.Summary) bool { return s.Labels[docker.ProjectLabel] != project })
	for group, names := range p.Groups {
		for _, name := range names {
			containers, err := h.find(ctx, services, name)
			if err != nil {
				return err
			}
			for _, c := range containers {
				p.Project = cmp.Or(p.Project, project, docker.ProjectOf(c.Config.Labels))
				if err := h.addTarget(ctx, p, group, c); err != nil {
					return fmt.Errorf("cannot partition %s: %w", name, err)
				}
			}
		}
	}
	if len(p.Groups) == 1 {
		return h.addRest(ctx, p)
	}
	return nil
}

// addRest makes a second group of the other running services of the first group's project.
func (h *Host) addRest(ctx context.Context, p *Partition) error {
	first, err := h.docker.Inspect(ctx, p.Targets[0].ID)
	if err != nil {
		return err
	}
	project := docker.ProjectOf(first.Config.Labels)
	if project == "" {
		return fmt.Errorf("%s is in no Compose project: name the containers to cut it off from as a second group", first.Name)
	}
	if project != p.Project {
		return fmt.Errorf("%s is in the project %s, not in %s: pass --project %[2]s", first.Name, project, p.Project)
	}
	others, err := h.outsiders(ctx, p)
	if err != nil {
		return err
	}
	var rest []string
	for _, other := range others {
		if !other.IsService() {
			continue
		}
		c, err := h.docker.Inspect(ctx, other.ID)
		if err == nil {
			err = h.addTarget(ctx, p, 1, c)
		}
		if err != nil {
			return fmt.Errorf("cannot partition %s: %w", other.Name(), err)
		}
		rest = append(rest, other.Labels[docker.ServiceLabel])
	}
	if p.OnHost, err = h.servicesOnHost(ctx, project); err != nil {
		return err
	}
	if len(rest) == 0 && len(p.OnHost) > 0 {
		return fmt.Errorf("the rest of the project %s (%s) uses the host's network, so it cannot be cut off: give it a network of its own",
			project, strings.Join(p.OnHost, ", "))
	}
	if len(rest) == 0 {
		return fmt.Errorf("the project %s has no other running service with a network: name a second group", project)
	}
	slices.SortFunc(rest, words.Compare)
	p.Groups, p.Isolates = [][]string{p.Groups[0], slices.Compact(rest)}, true
	return nil
}

// servicesOnHost returns the project's running services that use the host's network, directly or through a container.
func (h *Host) servicesOnHost(ctx context.Context, project string) (names []string, err error) {
	all, err := h.docker.List(ctx, docker.ProjectLabel+"="+project)
	for _, s := range all {
		if s.State != "running" || !s.IsService() || len(addressesOf(docker.Container{NetworkSettings: s.NetworkSettings})) > 0 {
			continue
		}
		c, err := h.docker.Inspect(ctx, s.ID)
		if id, shared := strings.CutPrefix(c.HostConfig.NetworkMode, "container:"); shared {
			c, err = h.docker.Inspect(ctx, id)
		}
		if err != nil && !errors.Is(err, docker.ErrNotFound) {
			return nil, err
		}
		if _, onHost := c.NetworkSettings.Networks["host"]; onHost {
			names = append(names, s.Labels[docker.ServiceLabel])
		}
	}
	slices.SortFunc(names, words.Compare)
	return slices.Compact(names), err
}

// outsiders returns the running containers of the partition's project that have addresses and are in no group.
func (h *Host) outsiders(ctx context.Context, p *Partition) ([]docker.Summary, error) {
	if p.Project == "" {
		return nil, nil
	}
	all, err := h.docker.List(ctx, docker.ProjectLabel+"="+p.Project)
	return slices.DeleteFunc(all, func(s docker.Summary) bool {
		connected := s.State == "running" && len(addressesOf(docker.Container{NetworkSettings: s.NetworkSettings})) > 0
		inGroup := slices.ContainsFunc(p.Targets, func(t Target) bool { return t.ID == s.ID })
		return !connected || inGroup || docker.ProjectOf(s.Labels) != p.Project
	}), err
}

// chooseProject returns the only project that has a service of one of the names, or "" if there is none.
func chooseProject(services []docker.Summary, names []string) (project string, err error) {
	found := map[string]bool{}
	for _, s := range services {
		if slices.Contains(names, s.Labels[docker.ServiceLabel]) {
			project = s.Labels[docker.ProjectLabel]
			found[project] = true
		}
	}
	if len(found) > 1 {
		return "", fmt.Errorf("several Compose projects have these services (%s): choose one with --project",
			strings.Join(slices.Sorted(maps.Keys(found)), ", "))
	}
	return project, nil
}

// find returns the containers of a service, or else the container with that name or ID.
func (h *Host) find(ctx context.Context, services []docker.Summary, name string) (found []docker.Container, err error) {
	for _, s := range services {
		if s.Labels[docker.ServiceLabel] == name {
			c, err := h.docker.Inspect(ctx, s.ID)
			if err != nil {
				return nil, err
			}
			found = append(found, c)
		}
	}
	if len(found) > 0 {
		return found, nil
	}
	c, err := h.docker.Inspect(ctx, name)
	// Docker would take a name such as "db" as the prefix of an unrelated container's ID.
	byAccident := err == nil && c.Name != name && len(name) < docker.ShortID
	if byAccident || errors.Is(err, docker.ErrNotFound) {
		return nil, fmt.Errorf("there is no Compose service or container %q: see `docker ps`", name)
	}
	return []docker.Container{c}, err
}

// addTarget adds the owner of a container's network namespace to a group.
func (h *Host) addTarget(ctx context.Context, p *Partition, group int, c docker.Container) error {
	if !c.State.Running {
		return fmt.Errorf("the container %s is not running: start it, or leave it out", c.Name)
	}
	if id, shared := strings.CutPrefix(c.HostConfig.NetworkMode, "container:"); shared {
		owner, err := h.docker.Inspect(ctx, id)
		if err != nil {
			return err
		}
		if owner.State.StartedAt.After(c.State.StartedAt) {
			return fmt.Errorf("it lost its network when %s restarted: restart it too", owner.Name)
		}
		return h.addTarget(ctx, p, group, owner)
	}
	_, onHost := c.NetworkSettings.Networks["host"]
	addresses := addressesOf(c)
	known := slices.IndexFunc(p.Targets, func(t Target) bool { return t.ID == c.ID })
	switch {
	case onHost:
		return errors.New("it uses the host's network, so the fault would affect the host: give it a network of its own")
	case len(addresses) == 0:
		return errors.New("it is not connected to a network")
	case known < 0:
		p.Targets = append(p.Targets, Target{c.Name, c.ID, group, c.State.StartedAt, addresses})
		for _, binding := range slices.Concat(slices.Collect(maps.Values(c.NetworkSettings.Ports))...) {
			p.Published = append(p.Published, binding.HostPort)
		}
		slices.SortFunc(p.Published, words.Compare)
		p.Published = slices.Compact(p.Published) // IPv4 and IPv6 have a binding each
	case p.Targets[known].Group != group:
		return fmt.Errorf("the network namespace of %s is in two groups: name it in only one", c.Name)
	}
	return nil
}

func addressesOf(c docker.Container) (list []string) {
	for _, e := range c.NetworkSettings.Networks {
		list = append(list, e.IPAddress, e.GlobalIPv6Address)
	}
	slices.Sort(list)
	return slices.DeleteFunc(list, func(a string) bool { return a == "" })
}
