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
	"heartbeat/simulator/inject/docker"
)

// resolver finds the targets of a partition.
type resolver struct {
	docker *docker.Client
	p      *Partition
	all    []docker.Summary // the engine's containers, without helpers
	// members has the IDs of the containers that the groups stand for. They differ from the targets where containers
	// share a network namespace.
	members map[string]bool
}

// resolve sets the partition's project, targets and notes.
func (h *Host) resolve(ctx context.Context, p *Partition) error {
	all, err := h.docker.List(ctx)
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(s docker.Summary) bool { return s.Labels[partitionLabel] != "" })
	r := resolver{docker: h.docker, p: p, all: all, members: map[string]bool{}}
	names := slices.Concat(p.Groups...)
	choice := h.projectChoice(names, all)
	project, err := choice.choose(names)
	if err != nil {
		return err
	}
	for group, names := range p.Groups {
		for _, name := range withoutHost(names) {
			containers, err := r.find(ctx, choice, project, name)
			if err != nil {
				return err
			}
			for _, c := range containers {
				p.Project = cmp.Or(p.Project, project, docker.ProjectOf(c.Config.Labels))
				if err := r.add(ctx, group, c); err != nil {
					return fmt.Errorf("cannot partition %s: %w", name, err)
				}
			}
		}
	}
	if len(p.Groups) == 1 {
		if err := r.addRest(ctx); err != nil {
			return err
		}
	}
	r.noteSharers()
	p.Notes = append(p.Notes, p.wrongPorts()...)
	return nil
}

// services returns the containers that `compose up` has created for a project.
func (r resolver) services(project string) []docker.Summary {
	return slices.DeleteFunc(slices.Clone(r.all), func(s docker.Summary) bool {
		return !s.IsService() || s.Labels[docker.ProjectLabel] != project
	})
}

// find returns the containers of a service, or else the container with that name or ID.
func (r resolver) find(ctx context.Context, choice projectChoice, project, name string) (found []docker.Container, err error) {
	for _, s := range r.services(project) {
		if s.Labels[docker.ServiceLabel] == name {
			c, err := r.docker.Inspect(ctx, s.ID)
			if err != nil {
				return nil, err
			}
			found = append(found, c)
		}
	}
	if len(found) > 0 {
		return found, nil
	}
	c, err := r.docker.Inspect(ctx, name)
	// Docker would take a name such as "db" as the prefix of an unrelated container's ID.
	byAccident := err == nil && c.Name != name && len(name) < docker.ShortID
	if byAccident || errors.Is(err, docker.ErrNotFound) {
		return nil, cmp.Or(choice.explainMissing(name), fmt.Errorf("there is no Compose service or container %q: see `docker ps`", name))
	}
	return []docker.Container{c}, cmp.Or(err, choice.checkContainer(name, c))
}

// addRest makes a second group of the other services of the first group's project.
func (r resolver) addRest(ctx context.Context) error {
	p := r.p
	first, err := r.docker.Inspect(ctx, p.Targets[0].ID)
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
	var rest []string
	for _, s := range r.services(project) {
		added, err := r.addToRest(ctx, s)
		if err != nil {
			return fmt.Errorf("cannot partition %s: %w", s.Name(), err)
		}
		if added {
			rest = append(rest, s.Labels[docker.ServiceLabel])
		}
	}
	p.OnHost, p.Missed = sortedNames(p.OnHost), sortedNames(p.Missed)
	if len(rest) == 0 && len(p.OnHost) > 0 {
		return fmt.Errorf("the rest of the project %s (%s) uses the host's network, so it cannot be cut off: give it a network of its own",
			project, strings.Join(p.OnHost, ", "))
	}
	if len(rest) == 0 {
		return errors.New(strings.Join(append([]string{
			"the project " + project + " has no other running service with a network: name a second group"}, p.Notes...), "; "))
	}
	p.Groups, p.Isolates = [][]string{p.Groups[0], sortedNames(rest)}, true
	return nil
}

// addToRest adds a container to the second group if it belongs there. If it is left out although it can reach the first
// group, or soon will, the partition says so.
func (r resolver) addToRest(ctx context.Context, s docker.Summary) (added bool, err error) {
	p, service := r.p, s.Labels[docker.ServiceLabel]
	if s.State == docker.Created && s.HostConfig.NetworkMode != "none" {
		r.note("%s is not cut off if it starts: start it before the partition", s.Name())
	}
	if s.Stopped() {
		return false, nil
	}
	c, err := r.docker.Inspect(ctx, s.ID)
	if err != nil {
		return false, err
	}
	owner, err := r.networkOwner(ctx, c)
	if errors.Is(err, errLostNetwork) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	target := r.targetOf(owner.ID)
	isOwner := func(other docker.Summary) bool { return other.ID == owner.ID }
	switch {
	case target != nil && target.Group == 0:
	case usesHostNetwork(owner):
		p.OnHost = append(p.OnHost, service)
	case !hasNetwork(owner.NetworkSettings):
	case !slices.ContainsFunc(r.services(p.Project), isOwner):
		p.Missed = append(p.Missed, service)
		r.note("%s is not cut off, because it uses the network of %s, which is outside the project: name both groups", c.Name, owner.Name)
	case owner.State.Restarting && !p.SurviveRestarts:
		r.note("%s is not cut off, because it is restarting: pass --survive-restarts to include it", c.Name)
	case owner.State.Running:
		return true, r.add(ctx, 1, c)
	}
	return false, nil
}

var errLostNetwork = errors.New("it lost its network")

// networkOwner returns the container whose network namespace c uses, which is usually c itself.
func (r resolver) networkOwner(ctx context.Context, c docker.Container) (docker.Container, error) {
	id, shared := strings.CutPrefix(c.HostConfig.NetworkMode, "container:")
	if !shared {
		return c, nil
	}
	owner, err := r.docker.Inspect(ctx, id)
	switch {
	case errors.Is(err, docker.ErrNotFound):
		return c, fmt.Errorf("%w when the container %.12s was removed: recreate it", errLostNetwork, id)
	case err != nil:
		return c, err
	case owner.State.StartedAt.After(c.State.StartedAt) && !usesHostNetwork(owner) && !c.State.Restarting:
		return c, fmt.Errorf("%w when %s restarted: restart it too", errLostNetwork, owner.Name)
	}
	return r.networkOwner(ctx, owner)
}

// add puts a container in a group, and makes the owner of its network namespace a target.
func (r resolver) add(ctx context.Context, group int, member docker.Container) error {
	p := r.p
	c, err := r.networkOwner(ctx, member)
	for _, needed := range []docker.Container{member, c} {
		if !needed.State.Running {
			return fmt.Errorf("the container %s is not running: start it, or leave it out", needed.Name)
		}
	}
	r.members[member.ID] = true
	known := r.targetOf(c.ID)
	switch {
	case err != nil:
		return err
	case usesHostNetwork(c):
		return errors.New("it uses the host's network, so the fault would affect the host: " +
			"give it a network of its own, or name " + HostName + " instead")
	case !hasNetwork(c.NetworkSettings), c.Up() && len(addressesOf(c.NetworkSettings)) == 0:
		return errors.New("it is not connected to a network")
	case c.State.Restarting && !p.SurviveRestarts:
		return fmt.Errorf("the container %s is restarting: wait until it runs, or pass --survive-restarts", c.Name)
	case known == nil:
		ports := publishedPorts(c.NetworkSettings)
		p.Targets = append(p.Targets, Target{
			Name: c.Name, ID: c.ID, Group: group, Started: c.State.StartedAt, Addresses: addressesOf(c.NetworkSettings), Ports: ports,
		})
		if p.hostGroup() < 0 {
			p.Published = sortedNames(slices.AppendSeq(p.Published, maps.Keys(ports)))
		}
	case known.Group != group:
		return fmt.Errorf("the network namespace of %s is in two groups: name it in only one", c.Name)
	}
	return nil
}

// noteSharers names the containers that are in no group, but meet the fault because they share a member's namespace.
func (r resolver) noteSharers() {
	for _, s := range r.all {
		owner, shared := strings.CutPrefix(s.HostConfig.NetworkMode, "container:")
		if !shared {
			owner = s.ID
		}
		if target := r.targetOf(owner); target != nil && s.Up() && !r.members[s.ID] {
			r.note("%s is on the side of %s, because it shares a network namespace with that group",
				s.Name(), strings.Join(r.p.Groups[target.Group], ","))
		}
	}
}

func (r resolver) note(format string, args ...any) {
	r.p.Notes = append(r.p.Notes, fmt.Sprintf(format, args...))
}

func (r resolver) targetOf(id string) *Target {
	if i := slices.IndexFunc(r.p.Targets, func(t Target) bool { return t.ID == id }); i >= 0 {
		return &r.p.Targets[i]
	}
	return nil
}

func sortedNames(names []string) []string {
	return slices.Compact(slices.SortedFunc(slices.Values(names), words.Compare))
}

func usesHostNetwork(c docker.Container) bool {
	_, found := c.NetworkSettings.Networks["host"]
	return found
}

// hasNetwork reports whether a container has addresses whenever it runs.
func hasNetwork(settings docker.NetworkSettings) bool {
	for name := range settings.Networks {
		if name != "none" && name != "host" {
			return true
		}
	}
	return false
}

func publishedPorts(settings docker.NetworkSettings) map[string]string {
	ports := map[string]string{}
	for inner, bindings := range settings.Ports {
		for _, binding := range bindings {
			ports[binding.HostPort], _, _ = strings.Cut(inner, "/")
		}
	}
	return ports
}

func addressesOf(settings docker.NetworkSettings) (list []string) {
	for _, e := range settings.Networks {
		list = append(list, e.IPAddress, e.GlobalIPv6Address)
	}
	slices.Sort(list)
	return slices.DeleteFunc(list, func(a string) bool { return a == "" })
}
