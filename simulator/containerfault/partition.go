// Package containerfault partitions Docker containers by name, whatever their images contain.
//
// Each container gets a helper: a container that joins its network namespace with CAP_NET_ADMIN, owns a
// kernelfault.Table there, and is removed when it exits. A partition starts in two phases. First every helper tests the
// effect and reports its namespace's addresses. Only then is each one sent its faults, so all sides start together, and
// a failure in the first phase affects no packet. A failure in the second phase is rolled back.
//
// Helpers outlive the process that started them, unless the request is Tied. The only record of a partition is a label
// on each of its helpers.
package containerfault

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"heartbeat/gossip/usertext"
	"heartbeat/simulator/internal/docker"
	"heartbeat/simulator/kernelfault"
)

// Request describes a partition.
type Request struct {
	// Groups has lists of Compose services, container names or container IDs. A single group is cut off from the other
	// services of its project.
	Groups [][]string `json:"groups"`
	// OneWay affects only the packets from a group to the groups after it.
	OneWay bool                 `json:"one_way"`
	Only   kernelfault.Protocol `json:"only"`
	Effect kernelfault.Effect   `json:"effect"`
	TTL    time.Duration        `json:"ttl_ns"`
	Flap   Flap                 `json:"flap,omitzero"`
	// Tied ends the partition with the process that applies it, even if that is killed.
	Tied bool `json:"tied,omitempty"`
}

// Flap turns a fault on and off, starting with on. The zero value leaves it on.
type Flap struct {
	On  time.Duration `json:"on_ns"`
	Off time.Duration `json:"off_ns"`
}

// minFlap keeps each period well above the difference between the helpers' starts.
const minFlap = 100 * time.Millisecond

// ParseFlap reads two durations, as in 8s/12s.
func ParseFlap(text string) (Flap, error) {
	first, second, _ := strings.Cut(text, "/")
	on, onErr := usertext.Duration(first)
	off, offErr := usertext.Duration(second)
	if onErr != nil || offErr != nil {
		return Flap{}, fmt.Errorf("%q is not two durations: give the time on and the time off, such as 8s/12s", text)
	}
	if min(on, off) < minFlap {
		return Flap{}, fmt.Errorf("both times of %q must be at least %v", text, minFlap)
	}
	return Flap{on, off}, nil
}

// Validate checks the request without Docker.
func (r Request) Validate() error {
	if len(r.Groups) == 0 || len(r.Groups[0]) == 0 || slices.Contains(slices.Concat(r.Groups...), "") {
		return errors.New("specify one or more groups, each with names separated only by commas, such as n1,n2 n3,n4")
	}
	if r.OneWay && r.Effect.Duplicate > 0 {
		return errors.New("duplication cannot be limited to one direction")
	}
	if r.Flap.On > 0 && r.Flap.On >= r.TTL {
		return fmt.Errorf("the fault would not flap: it is on for %v, and ends after %v", r.Flap.On, r.TTL)
	}
	return r.faults("partition", unusedAddresses)[0].Validate()
}

// faults returns one fault for each address family among the peers.
func (r Request) faults(id string, peers []netip.Addr) (faults []kernelfault.Fault) {
	for _, family := range []struct {
		id    string
		other func(netip.Addr) bool
	}{{id, netip.Addr.Is6}, {id + "-v6", netip.Addr.Is4}} {
		if list := slices.DeleteFunc(slices.Clone(peers), family.other); len(list) > 0 {
			faults = append(faults, kernelfault.Fault{ID: family.id, Peers: list, Only: r.Only, Effect: r.Effect, TTL: r.TTL})
		}
	}
	return faults
}

// Partition is a request that was applied.
type Partition struct {
	ID string `json:"id"`
	Request
	Project string   `json:"project,omitempty"`
	Image   string   `json:"image"` // of the helpers
	Targets []Target `json:"containers"`
	// Isolates says that the second group is the rest of the project.
	Isolates bool `json:"isolates,omitempty"`
	// OnHost names the services of that rest which use the host's network, and so are not cut off.
	OnHost []string `json:"on_host,omitempty"`
	// Published lists the host's ports that lead to the containers, and so around the cut. Only Apply sets it.
	Published []string `json:"-"`
	// Ends is the earliest time at which a side can expire. Only Apply sets it.
	Ends time.Time `json:"-"`

	attached []helper // of a tied partition, which ends when they are detached
}

// Target is a container that owns a network namespace, as it was when the partition started.
type Target struct {
	Name      string    `json:"name"`
	ID        string    `json:"id"`
	Group     int       `json:"group"`
	Started   time.Time `json:"started"`
	Addresses []string  `json:"addresses"`
}

// Host is a Docker engine.
type Host struct {
	docker  *docker.Client
	project string
	image   string // of this process's container, if that is heartbeat's image
}

// Connect finds the engine. A project limits service names and List to that Compose project. In a container, the
// default is the container's own project.
func Connect(ctx context.Context, project string) (*Host, error) {
	client, err := docker.New(ctx)
	if err != nil {
		return nil, err
	}
	self, err := client.Self(ctx)
	if err != nil && !errors.Is(err, docker.ErrNotFound) {
		return nil, err
	}
	h := &Host{docker: client, project: cmp.Or(project, docker.ProjectOf(self.Config.Labels))}
	if path, _ := os.Executable(); path == executable {
		h.image = self.Image
	}
	return h, nil
}

// Apply starts a partition in all of its containers or in none. The helpers run the image, or this executable if the
// image is empty.
func (h *Host) Apply(ctx context.Context, r Request, image string) (*Partition, error) {
	p := &Partition{ID: strings.ToLower(rand.Text()[:8]), Request: r, Image: cmp.Or(image, h.image)}
	err := r.Validate()
	if err == nil {
		err = h.resolve(ctx, p)
	}
	if err == nil && p.Image == "" {
		p.Image, err = h.importSelf(ctx)
	}
	if err != nil {
		return nil, err
	}
	helpers := make([]helper, len(p.Targets))
	addresses := make([][]netip.Addr, len(p.Targets))
	defer func() { detach(helpers) }()
	if err := p.each(func(i int) (err error) {
		if helpers[i], err = h.startHelper(ctx, p, i, p.helperName(i)); err == nil {
			addresses[i], err = helpers[i].send(ctx, order{Step: r.prepareStep(), ID: p.ID, Request: p.Request})
		}
		return err
	}); err != nil {
		// No helper has a fault yet, so it does not matter how they exit.
		_ = p.each(func(i int) error { return h.docker.Stop(context.WithoutCancel(ctx), p.helperName(i)) })
		return nil, fmt.Errorf("no fault was applied: %w", err)
	}
	p.Ends = time.Now().Add(r.TTL)
	if err := p.each(func(i int) error {
		_, err := helpers[i].send(ctx, order{Step: stepApply, ID: p.ID, Request: p.Request, Peers: p.peers(i, addresses)})
		return err
	}); err != nil {
		return nil, errors.Join(fmt.Errorf("the partition was rolled back: %w", err), h.Heal(ctx, p))
	}
	if r.Tied {
		p.attached, helpers = helpers, nil
	}
	return p, nil
}

func detach(helpers []helper) {
	for _, helper := range helpers {
		helper.detach()
	}
}

// peers returns the addresses whose packets are affected at target i.
func (p *Partition) peers(i int, addresses [][]netip.Addr) (peers []netip.Addr) {
	own := p.Targets[i].Group
	for k, t := range p.Targets {
		if t.Group < own || t.Group > own && !p.OneWay {
			peers = append(peers, addresses[k]...)
		}
	}
	slices.SortFunc(peers, netip.Addr.Compare)
	// Containers can have the same private address, as on the bridges of nested containers.
	return slices.DeleteFunc(slices.Compact(peers), func(a netip.Addr) bool { return slices.Contains(addresses[i], a) })
}

// Heal ends a partition, even if ctx is canceled, and returns when no container has its rules.
func (h *Host) Heal(ctx context.Context, p *Partition) error {
	ctx = context.WithoutCancel(ctx)
	defer detach(p.attached)
	return p.each(func(i int) error {
		if h.docker.Stop(ctx, p.helperName(i)) == nil {
			return nil
		}
		if err := h.sweep(ctx, p, i); err != nil {
			return fmt.Errorf("the fault may stay active until it expires: %w", err)
		}
		return nil
	})
}

// sweep removes the rules that a killed helper has left in target i.
func (h *Host) sweep(ctx context.Context, p *Partition, i int) error {
	now, err := h.docker.Inspect(ctx, p.Targets[i].ID)
	if err != nil && !errors.Is(err, docker.ErrNotFound) {
		return err
	}
	if !now.State.Running || !now.State.StartedAt.Equal(p.Targets[i].Started) {
		return nil // the rules went with the namespace
	}
	name := p.helperName(i) + "-" + rand.Text()[:8]
	sweeper, err := h.startHelper(ctx, p, i, name)
	defer sweeper.detach()
	if err == nil {
		_, err = sweeper.send(ctx, order{Step: stepSweep, ID: p.ID})
	}
	_ = h.docker.Stop(ctx, name) // it also exits when it is detached
	return err
}

// each calls f for all targets at the same time.
func (p *Partition) each(f func(i int) error) error {
	errs := make([]error, len(p.Targets))
	var all sync.WaitGroup
	for i, t := range p.Targets {
		all.Go(func() {
			if err := f(i); err != nil {
				errs[i] = fmt.Errorf("%s: %w", t.Name, err)
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}
