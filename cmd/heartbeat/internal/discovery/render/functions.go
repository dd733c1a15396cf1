package render

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"text/template"

	"heartbeat/membership"
)

// Member is a cluster member in a template. All text is sanitized, except in the Raw fields.
type Member struct {
	Node  string
	Addr  string // host:port, [v6]:port
	Host  string
	Port  int
	State string
	Tags  Tags

	RawNode string
	RawTags map[string]string
}

// endpoint lets Instance share the fields of Member without offering templates a field of that name.
type endpoint = Member

// Instance is a service instance in a template. Address, state and tags are the instance's, not its node's.
type Instance struct {
	endpoint
	Weight   int // at least 1 if Serving: nginx rejects weight=0
	Serving  bool
	ID       string // unique on its node
	Protocol string // tcp or udp
}

// placeholder stands in for an empty service, because most load balancers reject an empty server list. TCP cannot
// connect to a multicast address. Loopback would reach some local server if the template supplies its own port.
var placeholder = Instance{
	Node: "none", RawNode: "none", Addr: "224.0.0.0:1", Host: "224.0.0.0", Port: 1, State: "lost",
	Weight: 1, ID: "none", Protocol: "tcp",
}

const (
	orEmpty  = "or-empty"
	optional = "optional" // like orEmpty, and the service need not exist
)

func (e *execution) functions() template.FuncMap {
	return template.FuncMap{
		"serving":   func(name string, options ...string) ([]Instance, error) { return e.instances(name, true, options) },
		"instances": func(name string, options ...string) ([]Instance, error) { return e.instances(name, false, options) },
		"services":  e.services,
		"members":   e.members,
		"env":       e.env,
		"split":     split,
		"join":      func(separator string, parts []string) string { return strings.Join(parts, separator) },
		"index":     index,

		"quote":        quote,
		"quoteShell":   e.quoteShell,
		"quoteHAProxy": e.quoteHAProxy,
		"quoteNginx":   e.quoteNginx,
	}
}

func (e *execution) instances(service string, onlyServing bool, options []string) (found []Instance, err error) {
	l := lookup{service: service}
	for _, option := range options {
		if tag, ok := strings.CutPrefix(option, "prefer="); ok && tag != "" {
			l.preferTag = tag
		} else if option != orEmpty && option != optional {
			return nil, fmt.Errorf(`unknown option %q; use %q, %q or "prefer=TAG"`, option, orEmpty, optional)
		}
	}
	all, ok := e.data.instances[l]
	if !ok {
		if all, err = e.data.source.Instances(service, l.preferTag); err != nil {
			return nil, err
		}
		e.data.instances[l] = all
	}
	for _, i := range all {
		if i.Addr == "" || onlyServing && !i.Serving {
			continue
		}
		if i.Serving {
			i.Weight = max(i.Weight, 1)
		}
		found = append(found, Instance{
			endpoint: e.endpoint(i.Node, i.Addr, i.State, i.Tags), Weight: i.Weight, Serving: i.Serving,
			ID: cmp.Or(i.ID, service), Protocol: cmp.Or(i.Protocol, "tcp"),
		})
	}
	if slices.Contains(options, optional) {
		return found, nil
	}
	if len(all) == 0 && !slices.Contains(e.data.source.Services, service) {
		e.unknown[service] = true
	}
	if len(found) == 0 && !slices.Contains(options, orEmpty) {
		e.empty[service] = true
		return []Instance{placeholder}, nil
	}
	return found, nil
}

func (e *execution) services() []string {
	e.data.listed = true
	return e.data.source.Services
}

func (e *execution) members(states ...string) (found []Member, err error) {
	if len(states) == 0 {
		states = []string{"alive", "suspect"}
	}
	for i, name := range states {
		state, err := membership.ParseState(name)
		if err != nil {
			return nil, fmt.Errorf("unknown member state %q; use alive, suspect, failed or left", name)
		}
		states[i] = state.String()
	}
	if e.data.members == nil {
		if e.data.members, err = e.data.source.Members(); err != nil {
			return nil, err
		}
	}
	for _, m := range e.data.members {
		if slices.Contains(states, m.State) {
			found = append(found, e.endpoint(m.Name, m.Addr, m.State, m.Tags))
		}
	}
	return found, nil
}

func (e *execution) endpoint(node, addr, state string, tags map[string]string) endpoint {
	out := endpoint{
		Node: e.sanitize(node, "node name"), State: state, Tags: e.sanitizeTags(tags), RawNode: node, RawTags: tags,
	}
	if host, port, err := net.SplitHostPort(addr); err == nil {
		out.Addr, out.Host = addr, host
		out.Port, _ = strconv.Atoi(port) // the agent writes numbers
	}
	return out
}

func (e *execution) env(name string, fallback ...string) (string, error) {
	value, set := os.LookupEnv(name)
	switch {
	case len(fallback) > 1:
		return "", errors.New("env takes a name and at most one default")
	case !set && len(fallback) == 1:
		return fallback[0], nil
	case !set:
		e.warn(`environment variable %s is not set; set it, or give a default: {{env %[1]q ""}}`, name)
	}
	return value, nil
}

// split returns no parts for empty text, so that a range over a missing tag prints nothing.
func split(separator, text string) []string {
	if text == "" {
		return nil
	}
	return strings.Split(text, separator)
}
