package containerfault

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"heartbeat/simulator/inject/docker"
)

// Listing has the partitions that still have a helper, newest first.
type Listing struct {
	// Partitions are those of the project that the user has named. Without one they are all, except in a project's own
	// container: there they are those of that project, and those that were started from it.
	Partitions []*Partition
	// Others are those that such a container leaves alone, although the user has not excluded them.
	Others []*Partition
}

// List finds the partitions.
func (h *Host) List(ctx context.Context) (list Listing, err error) {
	helpers, err := h.docker.List(ctx, partitionLabel)
	if err != nil {
		return list, err
	}
	own, err := h.ownProject(ctx)
	if err != nil {
		return list, err
	}
	listed := map[string]bool{}
	for _, helper := range helpers {
		p := new(Partition)
		if err := json.Unmarshal([]byte(helper.Labels[partitionLabel]), p); err != nil {
			return list, fmt.Errorf("the container %.12s has an invalid label %s: %w; remove it", helper.ID, partitionLabel, err)
		}
		switch {
		case listed[p.ID]:
		case h.project != "" && h.project != p.Project:
		case own == "", own == p.Project, own == p.Origin:
			list.Partitions = append(list.Partitions, p)
		default:
			list.Others = append(list.Others, p)
		}
		listed[p.ID] = true
	}
	return list, nil
}

// ownProject returns the project of this process's container if that is the one meant, or else "".
func (h *Host) ownProject(ctx context.Context) (string, error) {
	own := docker.ProjectOf(h.self.Config.Labels)
	if own == "" || h.project != "" {
		return "", nil
	}
	all, err := h.docker.List(ctx, docker.ProjectLabel)
	if err != nil || !h.projectChoice(nil, all).inOwnProject() {
		return "", err
	}
	return own, nil
}

// Status is the current state of a partition.
type Status struct {
	*Partition
	// Remaining counts from the start of the last helper, which is slightly before that of the faults.
	Remaining time.Duration `json:"remaining_ns"`
	// Problems names the running containers in which the partition no longer holds, with the reasons.
	Problems []string `json:"problems"`
	// Escaped names the running containers that belong in a group but have no rules: those of `compose run`, and
	// replicas that were added later.
	Escaped []string `json:"escaped,omitempty"`
	// Overflow is what Partition.Dropped would be now, if the engine's logging driver can be read.
	Overflow uint64 `json:"dropped,omitempty"`
	// Counts is the same for Partition.Counts.
	Counts []Count `json:"counts"`
}

// Check compares a partition with its containers.
func (h *Host) Check(ctx context.Context, p *Partition) (Status, error) {
	s := Status{Partition: p, Problems: []string{}}
	seen, err := h.observe(ctx, p)
	if err != nil {
		return s, err
	}
	tallies := make([]tally, len(seen))
	for i, o := range seen {
		t := p.Targets[i]
		s.Remaining = max(s.Remaining, time.Until(o.helper.State.StartedAt.Add(p.TTL-t.Late)))
		if problem := p.problem(t, o); problem != "" {
			s.Problems = append(s.Problems, problem)
		}
		var line []byte
		if o.helper.Up() {
			line, _ = h.docker.LastLine(ctx, o.helper.ID) // Heal has the counts in any case
		}
		tallies[i] = tallyOf(parseReport(line))
		if t.Late > 0 { // only the waiting command has the counts from before the restart
			tallies[i].incomplete = true
		}
	}
	s.Counts, s.Overflow = p.counts(func(i int) tally { return tallies[i] })
	others, err := h.outsiders(ctx, p)
	for _, other := range others {
		if other.Up() {
			s.Escaped = append(s.Escaped, other.Name())
		}
	}
	return s, err
}

// observation is the current state of a target. A container that does not exist has the zero value.
type observation struct {
	container, helper docker.Container
	holder            string // the ID of another container that has an address of the stopped target
}

// ranAgain reports whether the container has started since the target got its rules.
func (o observation) ranAgain(t Target) bool {
	started := o.container.State.StartedAt
	return !started.IsZero() && !started.Equal(t.Started)
}

// observe returns an observation for each target.
func (h *Host) observe(ctx context.Context, p *Partition) ([]observation, error) {
	seen := make([]observation, len(p.Targets))
	for i, t := range p.Targets {
		helper, helperErr := h.docker.Inspect(ctx, p.helperName(i))
		container, targetErr := h.docker.Inspect(ctx, t.Name) // by name, to find a container that Compose has recreated
		if errors.Is(targetErr, docker.ErrNotFound) {
			container, targetErr = h.docker.Inspect(ctx, t.ID) // it may have been renamed
		}
		for _, err := range []error{helperErr, targetErr} {
			if err != nil && !errors.Is(err, docker.ErrNotFound) {
				return nil, err
			}
		}
		seen[i] = observation{container: container, helper: helper}
		if container.Up() {
			continue
		}
		holder, err := h.holderOf(ctx, t)
		if err != nil {
			return nil, err
		}
		seen[i].holder = holder
	}
	return seen, nil
}

// problem returns the reason why the partition does not hold at a target now, or "". A stopped container reaches
// nobody, so it is a problem only if another has taken its address, which the other sides still cut off.
func (p *Partition) problem(t Target, o observation) string {
	isNew := func(address string) bool { return !slices.Contains(t.Addresses, address) }
	switch {
	case !o.container.Up() && p.SurviveRestarts:
		return "" // Watch has the other sides release an address that is taken
	case o.container.State.Restarting:
		return p.lostRules(t, "is restarting")
	case !o.container.Up() && o.holder != "":
		return fmt.Sprintf("%s has stopped, and the fault now hits %.12s at its address", t.Name, o.holder)
	case !o.container.Up():
		return ""
	case o.ranAgain(t):
		return p.lostRules(t, "restarted")
	case slices.ContainsFunc(addressesOf(o.container.NetworkSettings), isNew):
		return t.Name + " has a new address, which is not cut off"
	case !o.helper.State.Running:
		return "the helper of " + t.Name + " has exited"
	}
	return ""
}

func (p *Partition) lostRules(t Target, how string) string {
	text := t.Name + " " + how + " and lost its rules"
	if !p.SurviveRestarts {
		text += " (--survive-restarts keeps a partition across restarts)"
	}
	return text
}

// holderOf returns the ID of another container that has one of the target's addresses, or "".
func (h *Host) holderOf(ctx context.Context, t Target) (string, error) {
	all, err := h.docker.List(ctx)
	for _, c := range all {
		for _, address := range addressesOf(c.NetworkSettings) {
			if c.Name() != t.Name && slices.Contains(t.Addresses, address) {
				return c.ID, nil
			}
		}
	}
	return "", err
}

// outsiders returns the containers of the partition's project, running or not, that have a network and belong in a
// group, but are not targets.
func (h *Host) outsiders(ctx context.Context, p *Partition) ([]docker.Summary, error) {
	if p.Project == "" {
		return nil, nil
	}
	all, err := h.docker.List(ctx, docker.ProjectLabel+"="+p.Project)
	return slices.DeleteFunc(all, func(s docker.Summary) bool {
		belongs := p.Isolates || slices.Contains(slices.Concat(p.Groups...), s.Labels[docker.ServiceLabel])
		isTarget := slices.ContainsFunc(p.Targets, func(t Target) bool { return t.ID == s.ID || t.Name == s.Name() })
		if !belongs || isTarget {
			return true
		}
		return !hasNetwork(s.NetworkSettings) || docker.ProjectOf(s.Labels) != p.Project
	}), err
}
