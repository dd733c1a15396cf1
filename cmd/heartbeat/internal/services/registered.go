package services

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"time"

	"heartbeat/cmd/heartbeat/internal/services/check"
	"heartbeat/gossip/httpapi"
	"heartbeat/gossip/usertext/setting"
)

// Services implements httpapi.OwnServices.
var _ httpapi.OwnServices = (*Services)(nil)

// maxServices is how many services a node can tell the others of.
const maxServices = 40

// Register implements httpapi.OwnServices.
func (s *Services) Register(ctx context.Context, r httpapi.ServiceRegistration) error {
	d, err := define(r)
	if err != nil {
		return httpapi.BadRequest(err.Error(), "see docs/services.md for what a service can have")
	}
	if err := s.register(d); err != nil {
		return err
	}
	return s.flush(ctx)
}

func (s *Services) register(d Definition) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.mayChange(d.Name); err != nil {
		return err
	}
	s.put(d, true)
	return nil
}

// mayChange tells whether the API may add a service of that name, or change it.
func (s *Services) mayChange(name string) error {
	old := s.own[name]
	switch {
	case old != nil && !old.registered:
		return httpapi.ServiceFromFile(name)
	case old == nil && len(s.own) >= maxServices:
		return httpapi.BadRequest(fmt.Sprintf("this node has %d services already", len(s.own)), "remove one first")
	}
	return nil
}

// define reads a registration by the rules of a service's file.
func define(r httpapi.ServiceRegistration) (Definition, error) {
	d := newDefinition()
	given := map[string]string{"name": r.Name, "address": r.Address, "none": r.None, "port": strconv.Itoa(r.Port)}
	if r.Weight != nil {
		given["weight"] = strconv.Itoa(*r.Weight)
	}
	if r.Pass != 0 {
		given["pass"] = strconv.Itoa(r.Pass)
	}
	if r.Fail != 0 {
		given["fail"] = strconv.Itoa(r.Fail)
	}
	if err := assign(fields, &d, given); err != nil {
		return d, err
	}
	if len(r.Tags) > 0 {
		d.Tags = maps.Clone(r.Tags)
	}
	if len(r.Checks) > maxChecks {
		return d, fmt.Errorf("%d checks are too many: at most %d", len(r.Checks), maxChecks)
	}
	for i, rc := range r.Checks {
		var c check.Check
		err := assign(checkFields, &c, map[string]string{"http": rc.HTTP, "tcp": rc.TCP, "every": rc.Every, "timeout": rc.Timeout})
		if err == nil {
			err = complete(&c)
		}
		if err == nil {
			err = staysHere(c)
		}
		if err != nil {
			return d, fmt.Errorf("check %d: %w", i+1, err)
		}
		d.Checks = append(d.Checks, c)
	}
	return d, d.service().Validate()
}

// assign sets the fields that are given; an empty text is none.
func assign[C any](table []setting.Of[C], into *C, given map[string]string) error {
	for _, f := range table {
		text := given[f.Key]
		if text == "" {
			continue
		}
		err := f.Set(into, text)
		if err == nil {
			err = f.Check(into)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", f.Key, err)
		}
	}
	return nil
}

// staysHere says that a check looks elsewhere than at this machine. Whoever may use
// the API could else have the agent ask what only the agent can reach.
func staysHere(c check.Check) error {
	host, _, _ := net.SplitHostPort(c.TCP)
	if c.HTTP != "" {
		u, err := url.Parse(c.HTTP)
		if err != nil {
			return err
		}
		host = u.Hostname()
	}
	if host == "localhost" {
		return nil
	}
	ip, err := netip.ParseAddr(host)
	if err == nil && (ip.Unmap().IsLoopback() || isOwn(ip.Unmap())) {
		return nil
	}
	return fmt.Errorf("%.80q is no address of this node: a registered service is checked where it runs; write localhost or an IP address of this machine", host)
}

// isOwn tells whether the machine has the address.
func isOwn(ip netip.Addr) bool {
	own, err := net.InterfaceAddrs()
	return err == nil && slices.ContainsFunc(own, func(a net.Addr) bool {
		prefix, err := netip.ParsePrefix(a.String())
		return err == nil && prefix.Addr().Unmap() == ip
	})
}

// Remove implements httpapi.OwnServices.
func (s *Services) Remove(ctx context.Context, name string) error {
	s.mu.Lock()
	svc, missing := s.find(name)
	if missing == nil {
		if err := s.mayChange(name); err != nil {
			s.mu.Unlock()
			return err
		}
		s.drop(svc)
	}
	s.mu.Unlock()
	return cmp.Or(s.flush(ctx), missing) // a client that retries takes "no such service" for success
}

func (s *Services) find(name string) (*service, error) {
	if svc := s.own[name]; svc != nil {
		return svc, nil
	}
	return nil, httpapi.NoSuchService(name)
}

// Beat implements httpapi.OwnServices.
func (s *Services) Beat(ctx context.Context, name string, every time.Duration, tags map[string]string) error {
	if err := s.beat(name, every, tags); err != nil {
		return err
	}
	return s.flush(ctx)
}

func (s *Services) beat(name string, every time.Duration, tags map[string]string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	svc := s.own[name]
	if every == 0 {
		if svc == nil || svc.beat == nil {
			return httpapi.BadRequest(fmt.Sprintf("nothing is known of how often %.80q beats", name), "say it with the first beat, as in every: 25h")
		}
		every = svc.beat.Every
	}
	if svc == nil || tags != nil {
		d := newDefinition()
		if svc != nil {
			d = svc.Definition
		}
		d.Name, d.Tags = name, tags
		if err := d.service().Validate(); err != nil {
			return httpapi.BadRequest(err.Error(), "give it another name or other tags")
		}
		if err := s.mayChange(name); err != nil {
			return err
		}
		svc = s.put(d, true)
	}
	svc.beat = &Beat{Every: every, Last: time.Now().UTC().Round(0)}
	s.touch()
	s.refresh(svc)
	return nil
}
