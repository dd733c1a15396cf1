package services

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"heartbeat/cmd/heartbeat/internal/discovery/services/check"
	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
	"heartbeat/gossip/usertext/setting"
)

// Services implements httpapi.OwnServices.
var _ httpapi.OwnServices = (*Services)(nil)

// Register implements httpapi.OwnServices.
func (s *Services) Register(ctx context.Context, r httpapi.ServiceRegistration) error {
	d, err := s.Define(r)
	if err != nil {
		return invalid(err)
	}
	return s.Replace(ctx, d, func(_, _ *Definition) {})
}

// Replace registers a result of Define. merge may first change it, given the current definition, which is zero if there
// is none. merge must not call s.
func (s *Services) Replace(ctx context.Context, d Definition, merge func(next, current *Definition)) error {
	if err := s.register(d, merge); err != nil {
		return err
	}
	return s.flush(ctx)
}

func (s *Services) register(d Definition, merge func(next, current *Definition)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	old := s.own[d.id()]
	merge(&d, &cmp.Or(old, new(service)).Definition)
	if err := d.finish(); err != nil {
		return invalid(err)
	}
	next := s.prepare(d, true)
	next.graceFrom = time.Now()
	if err := s.admit(next); err != nil {
		return err
	}
	if old != nil && !d.sameEndpoint(&old.Definition) {
		s.log.Warn().Str("service", d.id()).Int("old_port", old.Port).Int("port", d.Port).
			Msg("a registration moved the instance to another address; to run both, give each its own id")
	}
	return nil
}

// admit publishes and commits an instance from the API. After an error nothing has changed.
func (s *Services) admit(next *service) (err error) {
	old := s.own[next.id()]
	if old != nil && !old.registered {
		return httpapi.ServiceFromFile(next.id())
	}
	if old == nil && len(s.own) >= gossip.MaxServices { // the node does not count unlisted instances
		return httpapi.BadRequest(fmt.Sprintf("this node already has %d instances", len(s.own)), "remove one first")
	}
	next.update(time.Now())
	silent := !s.silent.IsZero()
	if !silent {
		err = s.publish(next)
	} else if !old.is(next.Definition) { // the node has not seen the others yet
		all := map[string]gossip.Service{}
		for id, svc := range s.own {
			all[id] = svc.service()
		}
		all[next.id()] = next.service()
		err = fits(all)
	}
	if errors.Is(err, gossip.ErrServiceLimit) {
		return httpapi.BadRequest(err.Error(), "remove an instance or shorten tags; docs/features/services.md lists the limits")
	}
	if err != nil {
		return err
	}
	if s.commit(next); silent {
		return s.refreshAll(s.ids())
	}
	return nil
}

// Define reads a registration by the rules of a service's file.
func (s *Services) Define(r httpapi.ServiceRegistration) (Definition, error) {
	d := newDefinition()
	given := map[string]string{
		"name": r.Name, "id": r.ID, "address": r.Address, "port": strconv.Itoa(r.Port), "protocol": r.Protocol,
		"none": r.None, "remove_after": r.RemoveAfter, "min_healthy": strconv.Itoa(r.MinHealthy),
	}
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
	d.Tags = maps.Clone(r.Tags)
	if len(r.Checks) > MaxChecks {
		return d, fmt.Errorf("%d checks exceed the limit of %d", len(r.Checks), MaxChecks)
	}
	for i, rc := range r.Checks {
		c, err := s.DefineCheck(rc, check.Check{})
		if err != nil {
			return d, fmt.Errorf("check %d: %w", i+1, err)
		}
		d.Checks = append(d.Checks, c)
	}
	err := d.finish()
	return d, err
}

// DefineCheck adds the fields of a registered check to c, and validates the result.
func (s *Services) DefineCheck(rc httpapi.ServiceCheck, c check.Check) (check.Check, error) {
	c.TLS, c.TLSVerify, c.TLSServerName = rc.TLS, rc.TLSVerify, rc.TLSServerName
	c.TLSAllowExpired = rc.TLSAllowExpired
	if rc.Headers != nil {
		c.Headers = maps.Clone(*rc.Headers)
	}
	if rc.Status != nil {
		c.Status = slices.Clone(*rc.Status)
	}
	err := assign(checkFields, &c, map[string]string{
		"http": rc.HTTP, "tcp": rc.TCP, "grpc": rc.GRPC, "ttl": rc.TTL,
		"method": rc.Method, "every": rc.Every, "timeout": rc.Timeout,
	})
	if err == nil {
		err = c.Complete()
	}
	if err == nil {
		err = s.staysHere(c.Host())
	}
	return c, err
}

// assign sets the fields that are given; an empty text is none.
func assign[C any](table []setting.Of[C], into *C, given map[string]string) error {
	for _, f := range table {
		text := given[f.Key]
		if text == "" {
			continue
		}
		if err := cmp.Or(f.Set(into, text), f.Check(into)); err != nil {
			return fmt.Errorf("%s: %w", f.Key, err)
		}
	}
	return nil
}

// staysHere says that a check looks elsewhere than at this machine. Whoever may use
// the API could else have the agent ask what only the agent can reach.
func (s *Services) staysHere(host string) error {
	if host == "" || host == "localhost" {
		return nil
	}
	ip, err := netip.ParseAddr(host)
	if err == nil && s.MayCheck(ip) {
		return nil
	}
	return fmt.Errorf("%.80q is not an address of this node: a registered check may only target localhost, "+
		"this host's IP addresses and services.networks", host)
}

// MayCheck reports whether a registered check may target the address.
func (s *Services) MayCheck(ip netip.Addr) bool {
	ip = ip.Unmap()
	container := slices.ContainsFunc(s.opts.Networks, func(p netip.Prefix) bool { return p.Contains(ip) })
	return ip.IsLoopback() || container || isOwn(ip)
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
func (s *Services) Remove(ctx context.Context, id string) error {
	s.mu.Lock()
	svc, err := s.lookup(id)
	switch {
	case svc == nil:
		err = cmp.Or(err, httpapi.NoSuchService(id))
	case !svc.registered:
		s.mu.Unlock()
		return httpapi.ServiceFromFile(id)
	default:
		err = s.drop(svc)
	}
	s.mu.Unlock()
	return cmp.Or(s.flush(ctx), err) // a client that retries takes "no such service" for success
}

// lookup returns the instance with that ID, or nil. A service name in place of an ID is an error, because guessing
// could remove or revive the wrong instance.
func (s *Services) lookup(id string) (*service, error) {
	if svc := s.own[id]; svc != nil {
		return svc, nil
	}
	if ids, _ := s.match(id); len(ids) > 0 {
		return nil, NotAnIDError{httpapi.BadRequest(fmt.Sprintf("no instance of %q has the service name as its ID", id),
			fmt.Sprintf("give an ID: %.300s", strings.Join(ids, ", ")))}
	}
	return nil, nil
}

// NotAnIDError reports a service name that was given in place of an instance ID.
type NotAnIDError struct{ error }

func (e NotAnIDError) Unwrap() error { return e.error }
