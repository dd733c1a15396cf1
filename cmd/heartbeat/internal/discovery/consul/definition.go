package consul

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"heartbeat/cmd/heartbeat/internal/discovery/services"
	agentcheck "heartbeat/cmd/heartbeat/internal/discovery/services/check"
	"heartbeat/gossip/httpapi"
)

// Consul's defaults and bounds.
const (
	networkTimeout = 10 * time.Second
	scriptTimeout  = 30 * time.Second
	minRemoveAfter = time.Minute
	maxTimeout     = time.Hour // ours
	maxWeight      = 255       // ours; Consul's is 65535
)

// definition is a Consul service definition in our terms. Its JSON form is that of a service file.
type definition struct {
	httpapi.ServiceRegistration
	Checks []check `json:"checks,omitempty"`

	ttlID     string   // the ID of the TTL check, if there is one
	ttlStatus string   // the initial state of the TTL check, if one is given
	ignored   []string // fields that have no counterpart, and without which the instance still works
	// differences are ways in which the checks will not behave as they did in Consul.
	differences []string
}

// check adds the keys that only a file may have.
type check struct {
	Run             []string `json:"run,omitempty"`
	Strict          *bool    `json:"strict,omitempty"`
	FollowRedirects bool     `json:"follow_redirects,omitempty"`
	httpapi.ServiceCheck
	Body string `json:"body,omitempty"`
	Pass int    `json:"pass,omitempty"`
	Fail int    `json:"fail,omitempty"`

	origin agentcheck.Origin
}

func (d *definition) id() string { return cmp.Or(d.ID, d.Name) }

func (d *definition) differ(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(d.differences, text) {
		d.differences = append(d.differences, text)
	}
}

// readDefinition reads a registration, or a service of a configuration file. It refuses what would leave an instance
// unreachable or unchecked if it were ignored. The services package validates the values. topLevel are the checks that
// files define outside a service, by the ID of the service that they name.
func readDefinition(o *object, topLevel map[string][]*object) (*definition, error) {
	d := &definition{ServiceRegistration: httpapi.ServiceRegistration{
		Name: o.text("name"), ID: o.text("id"), Address: o.text("address"), Port: o.number("port"),
		Pass: 1, Fail: 1, None: "empty", // Consul acts on the first result, and does not fail open
	}}
	if d.Name == "" {
		o.failf("%sname is missing", o.path)
	}
	refuseMesh(o)
	var err error
	d.Tags, err = joinTags(get[[]string](o, "a list of strings", "tags"),
		get[map[string]string](o, "an object of strings", "meta"))
	if err != nil {
		o.failf("%w", err)
		return d, *o.err
	}
	readTaggedAddresses(o, d.Tags)
	d.readWeights(o)
	var checks []*object
	for _, c := range o.objects("check", "checks") {
		if len(c.rest()) > 0 { // clients send an empty check for none
			checks = append(checks, c)
		}
	}
	embedded := len(checks)
	if n := embedded + len(topLevel[d.id()]); n > services.MaxChecks { // before each definition of the ID copies them
		o.failf("%d checks exceed the limit of %d", n, services.MaxChecks)
		return d, *o.err
	}
	for _, c := range topLevel[d.id()] { // copied, because a second definition of the ID may read them again
		checks = append(checks, &object{path: c.path, fields: maps.Clone(c.fields), err: o.err})
	}
	var soonest time.Duration
	for i, c := range checks {
		id := defaultCheckID(d.id(), i, embedded)
		if i >= embedded {
			id = cmp.Or(c.peek("name"), "service:"+d.id())
		}
		d.readCheck(c, id)
		if after := d.Checks[i].origin.RemoveAfter; after > 0 {
			soonest = min(after, cmp.Or(soonest, after))
			d.RemoveAfter = soonest.String()
		}
		d.ignored = append(d.ignored, c.rest()...)
	}
	// The instance has the highest thresholds, for releases without those of a check. A check repeats only a fail above
	// 1.
	for i := range d.Checks {
		if d.Checks[i].Pass == d.Pass {
			d.Checks[i].Pass = 0
		}
		if d.Fail == 1 {
			d.Checks[i].Fail = 0
		}
	}
	if len(checks) > 1 && d.RemoveAfter != "" {
		d.differ("remove_after applies to all its checks, whereas Consul has it for each check")
	}
	d.ignored = append(d.ignored, o.rest()...)
	return d, *o.err
}

func refuse(o *object, feature string, keys ...string) {
	for _, key := range keys {
		if f, ok := o.take(key); ok {
			o.failf("%s%s: heartbeat does not support %s", o.path, f.key, feature)
		}
	}
}

func refuseMesh(o *object) {
	if kind := o.text("kind"); kind != "" && kind != "typical" {
		o.failf("%skind: heartbeat does not support Connect proxies and gateways", o.path)
	}
	for _, mesh := range o.objects("connect", "proxy") {
		// An empty sidecar_service asks for a sidecar with the defaults.
		if sidecar := mesh.fields["sidecarservice"].value; len(mesh.rest()) > 0 || sidecar != nil && sidecar[0] == '{' {
			o.failf("%s: heartbeat does not support Connect", strings.TrimSuffix(mesh.path, "."))
		}
	}
	for _, key := range []string{"namespace", "partition"} {
		if name := o.text(key); name != "" && name != "default" {
			o.failf("%s%s: heartbeat does not support %[2]ss", o.path, key)
		}
	}
	refuse(o, "services on Unix sockets", "socket_path")
	refuse(o, "several ports for one instance", "ports")
}

func (d *definition) readWeights(o *object) {
	pass, warn := 1, 1
	if o.path == "" && o.has("weights") { // Consul fills in a missing weight in a file, but not in a registration
		pass, warn = 0, 0
	}
	for _, w := range o.objects("weights") {
		if w.has("passing") {
			pass = w.number("passing")
		}
		if w.has("warning") {
			warn = w.number("warning")
		}
		d.ignored = append(d.ignored, w.rest()...)
	}
	if pass < 1 || warn < 0 {
		o.failf("%sweights: passing must be at least 1, and warning at least 0", o.path)
	} else if max(pass, warn) > maxWeight {
		o.failf("%sweights must be at most %d; scale them down", o.path, maxWeight)
	}
	if d.Weight = &pass; warn != pass {
		d.Tags[warningWeightTag] = strconv.Itoa(warn)
	}
}

func (d *definition) readCheck(o *object, defaultID string) {
	refuse(o, "Docker checks", "docker_container_id")
	refuse(o, "UDP checks", "udp")
	refuse(o, "H2 ping checks", "h2ping")
	refuse(o, "alias checks", "alias_service", "alias_node")
	refuse(o, "OS service checks", "os_service")
	refuse(o, "TCP checks with TLS", "tcp_use_tls")
	refuse(o, "script checks without args", "script")
	c := check{Run: get[[]string](o, "a list of strings", "args", "script_args")}
	c.HTTP, c.TCP, c.GRPC = o.text("http"), withHost(o.text("tcp")), withHost(o.text("grpc"))
	c.origin = agentcheck.Origin{
		ID: cmp.Or(o.text("check_id", "id"), defaultID), Name: o.text("name"),
		RemoveAfter: removeAfter(o.duration("deregister_critical_service_after")),
	}
	place := cmp.Or(strings.TrimSuffix(o.path, "."), "check")
	if ttl := o.duration("ttl"); ttl > 0 {
		c.TTL = ttl.String()
		if d.ttlID = c.origin.ID; d.ttlID != "service:"+d.id() {
			d.Tags[checkIDTag] = d.ttlID
		}
		if d.ttlStatus = o.text("status"); d.ttlStatus != "" && !isStatus(d.ttlStatus) {
			o.failf("%sstatus: expected passing, warning or critical", o.path)
		}
	} else if c.HTTP == "" && c.TCP == "" && c.GRPC == "" && c.Run == nil {
		o.failf("%s: expected one of http, tcp, grpc, args and ttl", place)
	} else {
		c.Pass, c.Fail = max(1, o.number("success_before_passing")), max(1, o.number("failures_before_critical"))
		d.Pass, d.Fail = max(d.Pass, c.Pass), max(d.Fail, c.Fail)
		every, timeout := o.duration("interval"), networkTimeout
		if every == 0 {
			o.failf("%sinterval is missing", o.path)
		}
		if c.Run != nil {
			timeout, c.Strict = scriptTimeout, new(false) // exit code 1 is a warning in Consul too
		}
		if timeout = cmp.Or(o.duration("timeout"), timeout); timeout > maxTimeout {
			timeout = maxTimeout
			d.differ("%stimeout is shortened to %v", o.path, maxTimeout)
		}
		c.Every, c.Timeout = every.String(), timeout.String()
	}
	if c.HTTP != "" {
		c.Method, c.Body = strings.ToUpper(strings.TrimSpace(o.text("method"))), o.text("body")
		if c.FollowRedirects = !o.flag("disable_redirects"); c.FollowRedirects {
			d.differ("HTTP redirects are followed only to the check's host, this host and services.networks")
		}
		d.differ("status 429 fails an HTTP check, whereas Consul takes it for a warning")
		headers := map[string]string{}
		for name, values := range get[map[string][]string](o, "an object of lists of strings", "header") {
			headers[name], c.Headers = strings.Join(values, ", "), &headers
		}
	}
	c.TLS = c.GRPC != "" && o.flag("grpc_use_tls")
	if skip := o.flag("tls_skip_verify"); c.usesTLS() || c.FollowRedirects {
		c.TLSVerify, c.TLSServerName = !skip, o.text("tls_server_name")
		c.TLSAllowExpired = skip
	}
	d.Checks = append(d.Checks, c)
}

func (c *check) usesTLS() bool { return c.TLS || strings.HasPrefix(strings.ToLower(c.HTTP), "https:") }

func isStatus(text string) bool { return text == passing || text == warning || text == critical }

// withHost completes a target such as ":8080", which Consul dials on the local host.
func withHost(target string) string {
	if host, _, err := net.SplitHostPort(target); err == nil && host == "" {
		return "localhost" + target
	}
	return target
}
