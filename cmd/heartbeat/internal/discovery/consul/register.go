package consul

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"heartbeat/cmd/heartbeat/internal/discovery/services"
	agentcheck "heartbeat/cmd/heartbeat/internal/discovery/services/check"
	"heartbeat/gossip/httpapi"
	"heartbeat/gossip/usertext"
)

const (
	maxBody        = 64 << 10        // as in httpapi
	resolveTimeout = 5 * time.Second // for all host names of a registration
)

// readBody ignores the Content-Type, which most clients omit.
func readBody(r *http.Request) (*object, error) {
	text, err := usertext.Read(r.Body, maxBody)
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge || errors.Is(err, usertext.ErrTooLarge) {
		return nil, failure(http.StatusRequestEntityTooLarge, "the body is larger than 64 kB")
	}
	var o *object
	if err == nil {
		o, err = parseObject(text)
	}
	if err != nil {
		return nil, failure(http.StatusBadRequest, "cannot read the body: %v", err)
	}
	return o, nil
}

func (a *API) register(w http.ResponseWriter, r *http.Request) error {
	o, err := readBody(r)
	if err != nil {
		return err
	}
	d, err := readDefinition(o, nil)
	a.cfg.Server.AuditSubject(w, withIgnored(fmt.Sprintf("%.128s", d.id()), d.ignored))
	if err == nil {
		err = httpapi.TakeTime(w)
	}
	var defined services.Definition
	if err == nil {
		defined, err = a.cfg.Own.Define(d.ServiceRegistration)
	}
	if err == nil {
		defined.Checks, err = a.defineChecks(r.Context(), d)
	}
	if err != nil {
		return failure(http.StatusBadRequest, "invalid service: %v", err)
	}
	params := r.URL.Query()
	replaceAll := params.Has("replace-existing-checks") && params.Get("replace-existing-checks") != "false"
	err = a.cfg.Own.Replace(r.Context(), defined, func(next, current *services.Definition) {
		for _, c := range current.Checks { // a client that registers again does not repeat the checks that it added
			if c.Consul.Separate && !replaceAll && !slices.Contains(checkIDs(next), c.Consul.ID) {
				next.Checks = append(next.Checks, c)
			}
		}
		next.Tags = d.Tags // which is not nil
		summarize(next, agentcheck.Check{})
	})
	if err != nil || d.ttlStatus == "" {
		return err
	}
	return a.setStatus(r.Context(), d.id(), d.ttlStatus, "")
}

func withIgnored(subject string, fields []string) string {
	if len(fields) == 0 {
		return subject
	}
	return subject + "; ignored fields: " + strings.Join(fields, ", ")
}

// defineChecks applies the rules for checks that arrive through an API.
func (a *API) defineChecks(ctx context.Context, d *definition) (all []agentcheck.Check, err error) {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	for _, c := range d.Checks {
		switch {
		case c.Run != nil:
			return nil, errors.New("heartbeat does not support script checks through an API; use a file in services.dir")
		case c.Body != "":
			return nil, errors.New("heartbeat does not support a check with a body through an API; use a file in services.dir")
		case c.TTL != "":
			if slices.ContainsFunc(a.ownersOf(d.ttlID), func(owner string) bool { return owner != d.id() }) {
				return nil, fmt.Errorf("another instance has the check ID %.128q; give each check its own", d.ttlID)
			}
		}
		if err := a.pin(ctx, &c); err != nil {
			return nil, err
		}
		defined, err := a.cfg.Own.DefineCheck(c.ServiceCheck,
			agentcheck.Check{FollowRedirects: c.FollowRedirects, Pass: c.Pass, Fail: c.Fail, Consul: c.origin})
		if err != nil {
			return nil, fmt.Errorf("check %.128q: %w", c.origin.ID, err)
		}
		all = append(all, defined)
	}
	return all, nil
}

// pin replaces the host name in a check's target with the address of this host that it resolves to. A registered check
// must stay on this host, and a name could later resolve to another. Malformed targets are left for Register to report.
func (a *API) pin(ctx context.Context, c *check) error {
	target := cmp.Or(c.HTTP, "//"+cmp.Or(c.TCP, c.GRPC))
	u, err := url.Parse(strings.TrimSpace(target))
	if err != nil || u.Hostname() == "" || u.Hostname() == "localhost" {
		return nil
	}
	name, authority := u.Hostname(), u.Host
	ip, err := netip.ParseAddr(name)
	switch {
	case ip == netip.IPv4Unspecified(): // clients pass on the address that they listen on
		ip = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	case ip == netip.IPv6Unspecified():
		ip = netip.IPv6Loopback()
	case err == nil:
		return nil
	default:
		if ip, err = a.localAddress(ctx, name); err != nil {
			return err
		}
	}
	u.Host = strings.TrimSuffix(net.JoinHostPort(ip.String(), u.Port()), ":")
	if c.usesTLS() {
		c.TLSServerName = cmp.Or(c.TLSServerName, name)
	}
	if c.HTTP == "" {
		c.TCP, c.GRPC = strings.Replace(c.TCP, authority, u.Host, 1), strings.Replace(c.GRPC, authority, u.Host, 1)
		return nil
	}
	if c.HTTP = u.String(); c.Headers == nil {
		c.Headers = &map[string]string{}
	}
	for header := range *c.Headers {
		if strings.EqualFold(header, "Host") {
			return nil
		}
	}
	(*c.Headers)["Host"] = authority
	return nil
}

// localAddress prefers IPv4, because many servers listen on nothing else.
func (a *API) localAddress(ctx context.Context, name string) (netip.Addr, error) {
	addrs, err := a.resolve(ctx, "ip", name)
	if err != nil {
		return netip.Addr{}, fmt.Errorf("cannot resolve the check's host %.80q; use an IP address or localhost", name)
	}
	addrs = slices.DeleteFunc(addrs, func(ip netip.Addr) bool { return !a.cfg.Own.MayCheck(ip) })
	if len(addrs) == 0 {
		return netip.Addr{}, fmt.Errorf("the check's host %.80q is not this host or in services.networks", name)
	}
	return addrs[max(0, slices.IndexFunc(addrs, func(ip netip.Addr) bool { return ip.Unmap().Is4() }))].Unmap(), nil
}

// instanceID reads the rest of the path, because clients do not escape the slashes of an ID.
func instanceID(r *http.Request) string {
	if strings.HasSuffix(r.Pattern, "{rest...}") {
		return r.PathValue("id") + "/" + r.PathValue("rest")
	}
	return r.PathValue("id")
}

func (a *API) deregister(_ http.ResponseWriter, r *http.Request) error {
	id := instanceID(r)
	err := a.cfg.Own.Remove(r.Context(), id)
	if _, isName := errors.AsType[services.NotAnIDError](err); isName {
		return failure(http.StatusNotFound, "this node has no instance with the ID %q; give an ID, not a name", id)
	}
	return err
}

func (a *API) maintenance(w http.ResponseWriter, r *http.Request) error {
	params := r.URL.Query()
	enable, err := strconv.ParseBool(params.Get("enable"))
	if err != nil {
		return failure(http.StatusBadRequest, "add enable=true or enable=false")
	}
	a.cfg.Server.AuditSubject(w, fmt.Sprint("enable=", enable))
	return a.cfg.Own.SetDrain(r.Context(), instanceID(r), enable, params.Get("reason"))
}

func (a *API) setCheck(status string) func(http.ResponseWriter, *http.Request) error {
	return func(_ http.ResponseWriter, r *http.Request) error {
		return a.report(r, status, r.URL.Query().Get("note"))
	}
}

func (a *API) updateCheck(_ http.ResponseWriter, r *http.Request) error {
	o, err := readBody(r)
	if err != nil {
		return err
	}
	status, output := o.text("status"), o.text("output")
	if *o.err != nil || !isStatus(status) {
		return failure(http.StatusBadRequest, "send a Status of passing, warning or critical, and a string as Output")
	}
	return a.report(r, status, output)
}

func (a *API) report(r *http.Request, status, output string) error {
	id := r.PathValue("id")
	switch owners := a.ownersOf(id); len(owners) {
	case 0: // some clients register again when they see these words
		return failure(http.StatusNotFound, "CheckID %.200q does not have associated TTL", id)
	case 1:
		return a.setStatus(r.Context(), owners[0], status, output)
	}
	return failure(http.StatusConflict, "several instances have the check ID %.200q; give each check its own", id)
}

// ownersOf returns the IDs of the instances that have a TTL check with that ID.
func (a *API) ownersOf(id string) (owners []string) {
	for _, own := range a.cfg.Own.Instances() {
		if own.HasTTL && checkID(own.Service) == id {
			owners = append(owners, own.ID)
		}
	}
	return owners
}

func (a *API) setStatus(ctx context.Context, id, status, output string) error {
	switch status {
	case passing:
		return a.cfg.Own.Beat(ctx, id, 0, nil)
	case warning:
		return a.cfg.Own.WarnTTL(ctx, id, output)
	}
	return a.cfg.Own.FailTTL(ctx, id, 0, nil, output)
}
