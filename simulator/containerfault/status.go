package containerfault

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"heartbeat/simulator/internal/docker"
)

// List returns the partitions that still have a helper, newest first.
func (h *Host) List(ctx context.Context) (list []*Partition, err error) {
	helpers, err := h.docker.List(ctx, partitionLabel)
	if err != nil {
		return nil, err
	}
	for _, helper := range helpers {
		p := new(Partition)
		if err := json.Unmarshal([]byte(helper.Labels[partitionLabel]), p); err != nil {
			return nil, fmt.Errorf("the container %.12s has an invalid label %s: %w; remove it", helper.ID, partitionLabel, err)
		}
		listed := slices.ContainsFunc(list, func(other *Partition) bool { return other.ID == p.ID })
		if !listed && (h.project == "" || h.project == p.Project) {
			list = append(list, p)
		}
	}
	return list, nil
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
}

// Check compares a partition with its containers. A stopped container reaches nobody, so it is a problem only if
// another has taken its address, which the other sides still cut off.
func (h *Host) Check(ctx context.Context, p *Partition) (Status, error) {
	s := Status{Partition: p, Problems: []string{}}
	for i, t := range p.Targets {
		helper, helperErr := h.docker.Inspect(ctx, p.helperName(i))
		now, targetErr := h.docker.Inspect(ctx, t.Name) // by name, to find a container that Compose has recreated
		for _, err := range []error{helperErr, targetErr} {
			if err != nil && !errors.Is(err, docker.ErrNotFound) {
				return s, err
			}
		}
		s.Remaining = max(s.Remaining, time.Until(helper.State.StartedAt.Add(p.TTL)))
		switch {
		case !now.State.Running:
			holder, err := h.holderOf(ctx, t)
			if err != nil {
				return s, err
			}
			if holder != "" {
				s.Problems = append(s.Problems, fmt.Sprintf("%s has stopped, and the fault now hits %.12s at its address", t.Name, holder))
			}
		case !now.State.StartedAt.Equal(t.Started):
			s.Problems = append(s.Problems, t.Name+" restarted and lost its rules")
		case slices.ContainsFunc(addressesOf(now), func(a string) bool { return !slices.Contains(t.Addresses, a) }):
			s.Problems = append(s.Problems, t.Name+" has a new address, which is not cut off")
		case !helper.State.Running:
			s.Problems = append(s.Problems, "the helper of "+t.Name+" has exited")
		}
	}
	others, err := h.outsiders(ctx, p)
	for _, other := range others {
		if p.Isolates || slices.Contains(slices.Concat(p.Groups...), other.Labels[docker.ServiceLabel]) {
			s.Escaped = append(s.Escaped, other.Name())
		}
	}
	return s, err
}

// holderOf returns the ID of another container that has one of the target's addresses, or "".
func (h *Host) holderOf(ctx context.Context, t Target) (string, error) {
	all, err := h.docker.List(ctx)
	for _, c := range all {
		for _, address := range addressesOf(docker.Container{NetworkSettings: c.NetworkSettings}) {
			if c.ID != t.ID && slices.Contains(t.Addresses, address) {
				return c.ID, nil
			}
		}
	}
	return "", err
}
