package nameserver

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/rs/zerolog"

	"heartbeat/gossip"
	"heartbeat/membership"
)

// cluster is what a node knows, in place of a real one.
type cluster struct {
	members  []membership.Member // the first is the node itself
	services map[string][]gossip.Instance
	frozen   time.Time
	leads    []gossip.LeadHolder
}

func (c *cluster) Self() membership.Member { return c.members[0] }
func (c *cluster) Member(name string) (membership.Member, bool) {
	i := slices.IndexFunc(c.members, func(m membership.Member) bool { return m.Name == name })
	if i < 0 {
		return membership.Member{}, false
	}
	return c.members[i], true
}
func (c *cluster) All() iter.Seq[membership.Member] { return slices.Values(c.members) }
func (c *cluster) Condition() membership.Condition  { return membership.Connected }

type services struct{ *cluster }

func (s services) Of(name string) []gossip.Instance { return slices.Clone(s.services[name]) }
func (s services) Names() iter.Seq[string]          { return maps.Keys(s.services) }
func (s services) FrozenSince() time.Time           { return s.frozen }

func (c *cluster) config() Config {
	return Config{
		Address: "127.0.0.1:0", Zone: "heartbeat", TTL: time.Second, Allowed: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, Logger: zerolog.Nop(),
		Members: func() Members { return c }, Services: func() Services { return services{c} }, Leads: func() []gossip.LeadHolder { return c.leads }, Ready: func() bool { return true },

		Datacenter: "dc1",
	}
}

func member(name, addr string, state membership.State) membership.Member {
	return membership.Member{Name: name, Addr: netip.AddrPortFrom(netip.MustParseAddr(addr), 7946), State: state}
}

func instance(node, addr string, state gossip.ServiceState, weight uint8) gossip.Instance {
	return gossip.Instance{
		Addr: netip.MustParseAddr(addr), Port: 8080, Weight: weight, State: state,
		Node: node, Serving: state == gossip.ServicePassing || state == gossip.ServiceWarning,
	}
}

func tagged(addr string, port uint16, tags map[string]string) gossip.Instance {
	i := instance("n1", addr, gossip.ServicePassing, 0)
	i.Port, i.Tags = port, tags
	return i
}

func sample() *cluster {
	return &cluster{
		members: []membership.Member{
			member("n1", "10.0.0.1", membership.Alive), member("n2", "10.0.0.2", membership.Alive), member("N3.Site-B", "fd00::3", membership.Alive),
			member("n 4", "10.0.0.4", membership.Alive), member("n5", "10.0.0.5", membership.Failed),
		},
		services: map[string][]gossip.Instance{
			"web": {
				instance("n1", "10.0.0.1", gossip.ServicePassing, 100), instance("n2", "10.0.9.2", gossip.ServiceWarning, 255), instance("N3.Site-B", "fd00::3", gossip.ServicePassing, 1),
				instance("n 4", "10.0.0.4", gossip.ServiceDraining, 100), instance("n5", "10.0.0.5", gossip.ServiceLost, 100),
			},
			"app": {
				tagged("10.0.0.1", 80, map[string]string{"Blue": "", "version": "2.4", "primary": "false"}),
				tagged("10.0.0.1", 80, nil),
			},
			"App":    {tagged("10.0.0.1", 81, map[string]string{"version": "v3", "consul.check_id": "http"})},
			"syslog": {{Host: "Logs.example", Port: 514, Protocol: "udp", Weight: 1, Serving: true}},
			"six":    {tagged("fd00::", 80, nil)},
			"Db":     {instance("n2", "10.0.0.2", gossip.ServiceFailing, 100)},
		},
		frozen: time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC),
		leads:  []gossip.LeadHolder{{Lead: "db", Node: "n2", Term: 9}, {Lead: "db", Node: "n1", Term: 8}, {Lead: "vip", Node: "n5", Term: 3}},
	}
}

// TestAnswers holds what each name tells. Records are sorted here, for the order of an answer is random.
func TestAnswers(t *testing.T) {
	s := newServer(sample().config())
	for question, want := range map[string]string{
		"A web.service.heartbeat.":          "A 10.0.0.1; A 10.0.9.2",
		"AAAA WEB.Service.Heartbeat.":       "AAAA fd00::3",
		"A db.service.heartbeat.":           "SOA",
		"A none.service.heartbeat.":         "NXDOMAIN SOA",
		"SRV _web._tcp.service.heartbeat.":  "SRV 1 0 8080 10-0-0-4.addr.heartbeat.; SRV 1 256 8080 N3.Site-B.node.heartbeat.; SRV 1 25600 8080 n1.node.heartbeat.; SRV 1 65280 8080 10-0-9-2.addr.heartbeat. + A 10.0.0.1; A 10.0.0.4; A 10.0.9.2; AAAA fd00::3",
		"SRV _db._tcp.service.heartbeat.":   "SOA",
		"TXT web.service.heartbeat.":        "TXT condition=connected; TXT frozen_since=2026-03-04T12:00:00Z; TXT instances=5; TXT node=n1; TXT serving=3; TXT warning=1",
		"A n5.node.heartbeat.":              "A 10.0.0.5",
		"TXT n5.node.heartbeat.":            "TXT state=failed",
		"AAAA n3.site-b.node.heartbeat.":    "AAAA fd00::3",
		"A n3.site-b.node.heartbeat.":       "SOA",
		"A n9.node.heartbeat.":              "NXDOMAIN SOA",
		"A DB.lead.heartbeat.":              "A 10.0.0.2",
		"A vip.lead.heartbeat.":             "SOA",
		"A none.lead.heartbeat.":            "NXDOMAIN SOA",
		"A 10-0-9-2.addr.heartbeat.":        "A 10.0.9.2",
		"A 169-254-169-254.addr.heartbeat.": "NXDOMAIN SOA",
		"A service.heartbeat.":              "SOA",
		"A other.heartbeat.":                "NXDOMAIN SOA",
		"A x._web._tcp.service.heartbeat.":  "NXDOMAIN SOA",

		"A app.service.heartbeat.":                                     "A 10.0.0.1",
		"SRV app.service.heartbeat.":                                   "SRV 1 256 80 n1.node.heartbeat.; SRV 1 256 81 n1.node.heartbeat. + A 10.0.0.1",
		"SRV blue.app.service.heartbeat.":                              "SRV 1 256 80 n1.node.heartbeat. + A 10.0.0.1",
		"SRV _app._v3.service.heartbeat.":                              "SRV 1 256 81 n1.node.heartbeat. + A 10.0.0.1",
		"A 2.4.app.service.heartbeat.":                                 "A 10.0.0.1",
		"A v3.version.app.service.heartbeat.":                          "A 10.0.0.1",
		"A primary.app.service.heartbeat.":                             "SOA",
		"A red.app.service.heartbeat.":                                 "NXDOMAIN SOA",
		"A _red.service.heartbeat.":                                    "NXDOMAIN SOA",
		"A _app._.service.heartbeat.":                                  "NXDOMAIN SOA",
		"SRV _app._udp.service.heartbeat.":                             "NXDOMAIN SOA",
		"ANY none.service.heartbeat.":                                  "NXDOMAIN SOA",
		"SRV six.service.heartbeat.":                                   "SRV 1 256 80 fd00-0000-0000-0000-0000-0000-0000-0000.addr.heartbeat. + AAAA fd00::",
		"AAAA fd00-0000-0000-0000-0000-0000-0000-0000.addr.heartbeat.": "AAAA fd00::",
		"AAAA fd00--.addr.heartbeat.":                                  "AAAA fd00::",

		"SRV _syslog._udp.service.heartbeat.": "SRV 1 256 514 logs.example.",
		"SRV _syslog._tcp.service.heartbeat.": "NXDOMAIN SOA",
		"A _syslog._udp.service.heartbeat.":   "SOA",
		"A syslog.service.heartbeat.":         "CNAME logs.example.",

		"CNAME syslog.service.heartbeat.":       "CNAME logs.example.",
		"CNAME web.service.heartbeat.":          "SOA",
		"CNAME _syslog._udp.service.heartbeat.": "SOA",
		"SRV _syslog._udp.heartbeat.":           "SRV 1 256 514 logs.example.",
		"SRV _app._v3.dc1.heartbeat.":           "SRV 1 256 81 n1.node.heartbeat. + A 10.0.0.1",
		"SRV _six._tcp.heartbeat.":              "SRV 1 256 80 fd00-0000-0000-0000-0000-0000-0000-0000.addr.heartbeat. + AAAA fd00::",
		"SRV _none._tcp.heartbeat.":             "NXDOMAIN SOA",
		"A http.app.service.heartbeat.":         "NXDOMAIN SOA",

		"A web.service.dc1.heartbeat.":            "A 10.0.0.1; A 10.0.9.2",
		"A blue.app.service.dc1.heartbeat.":       "A 10.0.0.1",
		"SRV _syslog._udp.service.dc1.heartbeat.": "SRV 1 256 514 logs.example.",
		"A n5.node.dc1.heartbeat.":                "A 10.0.0.5",
		"SOA dc1.heartbeat.":                      "SOA",
		"A web.service.dc2.heartbeat.":            "NXDOMAIN SOA",
		"A web.service.dc1.dc1.heartbeat.":        "NXDOMAIN SOA",

		"SOA heartbeat.":                       "SOA",
		"NS heartbeat.":                        "NS n1.node.heartbeat.",
		"ANY web.service.heartbeat.":           "HINFO",
		"A example.com.":                       "REFUSED",
		"A notheartbeat.":                      "REFUSED",
		"A .":                                  "REFUSED",
		`A \000\255.service.heartbeat.`:        "NXDOMAIN SOA",
		`A web\.service.heartbeat.`:            "NXDOMAIN SOA",
		"A web.service.heartbeat.example.net.": "REFUSED",
	} {
		m := ask(t, s, "127.0.0.1", question)
		if got := told(m); got != want {
			t.Errorf("%s\ngot  %q\nwant %q", question, got, want)
		}
		if got := told(ask(t, s, "127.0.0.1", strings.ToUpper(question))); !strings.EqualFold(got, want) {
			t.Errorf("%s in upper case: %s", question, got)
		}
		for name := m.Question[0].Name; len(m.Answer) > 0 && name != ""; _, name, _ = strings.Cut(name, ".") {
			if parent := ask(t, s, "127.0.0.1", "A "+name); parent.Rcode != dns.RcodeSuccess {
				t.Errorf("%s exists, but %s is %s", question, name, told(parent))
			}
		}
	}
}

// told is an answer in words: what went wrong, the records, and behind a plus sign those that come along.
func told(m *dns.Msg) string {
	var words []string
	if m.Rcode != dns.RcodeSuccess {
		words = append(words, dns.RcodeToString[m.Rcode])
	}
	if text := records(append(m.Answer, m.Ns...)); text != "" {
		words = append(words, text)
	}
	if text := records(m.Extra); text != "" {
		words = append(words, "+", text)
	}
	return strings.Join(words, " ")
}

func records(list []dns.RR) string {
	var all []string
	for _, rr := range list {
		kind := dns.TypeToString[rr.Header().Rrtype]
		switch kind {
		case "SOA", "HINFO", "OPT":
			all = append(all, kind)
		default:
			all = append(all, kind+" "+strings.ReplaceAll(strings.TrimPrefix(rr.String(), rr.Header().String()), `"`, ""))
		}
	}
	slices.Sort(all)
	return strings.Join(all, "; ")
}

// TestRefusesOthers holds who gets no answer, and when.
func TestRefusesOthers(t *testing.T) {
	s := newServer(sample().config())
	ask := func(from string) int {
		return ask(t, s, from, "A web.service.heartbeat.").Rcode
	}
	if got := ask("127.1.2.3"); got != dns.RcodeSuccess {
		t.Errorf("a network that may ask gets %s", dns.RcodeToString[got])
	}
	if got := ask("10.0.0.1"); got != dns.RcodeRefused {
		t.Errorf("a network that may not ask gets %s", dns.RcodeToString[got])
	}
	if s.cfg.Ready = func() bool { return false }; ask("127.0.0.1") != dns.RcodeSuccess {
		t.Error("a node that has been part of its cluster once tells nothing any more")
	}
	s.ready.Store(false)
	if got := ask("127.0.0.1"); got != dns.RcodeServerFailure {
		t.Errorf("a node that has not joined yet tells %s", dns.RcodeToString[got])
	}
}

// TestManyInstances asks over real sockets for more instances than a packet holds.
func TestManyInstances(t *testing.T) {
	s := serve(t, many(500))
	for network, want := range map[string]struct {
		size      uint16
		whole     bool
		least, to int
	}{"udp": {0, false, 1, 15}, "udp4": {4096, false, 50, 300}, "tcp": {0, true, 500, 500}} {
		client, m := dns.Client{Net: network}, new(dns.Msg).SetQuestion("_many._tcp.service.heartbeat.", dns.TypeSRV)
		if want.size > 0 {
			m.SetEdns0(want.size, false)
		}
		answer, _, err := client.Exchange(m, s.Address())
		if err != nil {
			t.Fatal(err)
		}
		if n := len(answer.Answer); n < want.least || n > want.to || answer.Truncated == want.whole {
			t.Errorf("%s with %d bytes: %d records, truncated %v", network, want.size, n, answer.Truncated)
		}
	}
}

// TestGoResolves asks as programs in Go do, which take no answer that is not to the letter of the standard.
func TestGoResolves(t *testing.T) {
	s := serve(t, sample())
	resolver := net.Resolver{PreferGo: true, StrictErrors: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, s.Address())
	}}
	for what, ask := range map[string]func() (any, error){
		"[10.0.0.1 10.0.9.2]": func() (any, error) {
			addrs, err := resolver.LookupNetIP(t.Context(), "ip4", "web.service.heartbeat.")
			slices.SortFunc(addrs, netip.Addr.Compare)
			return addrs, err
		},
		"[fd00::3]": func() (any, error) { return resolver.LookupNetIP(t.Context(), "ip6", "web.service.heartbeat.") },
		"10-0-0-4.addr.heartbeat.:8080*0 10-0-9-2.addr.heartbeat.:8080*65280 N3.Site-B.node.heartbeat.:8080*256 n1.node.heartbeat.:8080*25600": func() (any, error) {
			_, records, err := resolver.LookupSRV(t.Context(), "web", "tcp", "service.heartbeat.")
			var all []string
			for _, r := range records {
				all = append(all, fmt.Sprint(r.Target, ":", r.Port, "*", r.Weight))
			}
			slices.Sort(all)
			return strings.Join(all, " "), err
		},
		"[condition=connected frozen_since=2026-03-04T12:00:00Z instances=5 node=n1 serving=3 warning=1]": func() (any, error) {
			facts, err := resolver.LookupTXT(t.Context(), "web.service.heartbeat.")
			slices.Sort(facts)
			return facts, err
		},
	} {
		if got, err := ask(); err != nil || fmt.Sprint(got) != what {
			t.Errorf("Go's resolver gets %v, %v; want %s", got, err, what)
		}
	}
	if _, err := resolver.LookupHost(t.Context(), "none.service.heartbeat."); err == nil || !err.(*net.DNSError).IsNotFound {
		t.Errorf("a service that does not exist: %v", err)
	}
}

func TestZonePreference(t *testing.T) {
	const a, srv = "A shop.service.heartbeat.", "SRV shop.service.heartbeat."
	const up, draining = gossip.ServicePassing, gossip.ServiceDraining
	for _, tt := range []struct {
		tag                    string
		local                  gossip.ServiceState
		client, question, want string
	}{
		{"", up, "127.0.0.1", a, "A 10.0.0.1; A 10.0.0.2"},
		{"rack", up, "127.0.0.1", a, "A 10.0.0.1; A 10.0.0.2"},
		{"zone", up, "127.0.0.1", a, "A 10.0.0.1"},
		{"zone", up, "10.0.0.2", a, "A 10.0.0.2"},
		{"zone", up, "10.9.9.9", a, "A 10.0.0.1"},
		{"zone", draining, "127.0.0.1", a, "A 10.0.0.2"},
		{"zone", up, "127.0.0.1", srv, "SRV 1 256 8080 n1.node.heartbeat.; SRV 2 256 8080 n2.node.heartbeat."},
		{"zone", draining, "127.0.0.1", srv, "SRV 1 256 8080 n2.node.heartbeat.; SRV 2 0 8080 n1.node.heartbeat."},
	} {
		c := sample()
		c.members[0].Tags, c.members[1].Tags = map[string]string{"zone": "a"}, map[string]string{"zone": "b"}
		c.services["shop"] = []gossip.Instance{instance("n1", "10.0.0.1", tt.local, 1), instance("n2", "10.0.0.2", up, 1)}
		s := newServer(c.config())
		s.cfg.PreferTag, s.cfg.Allowed = tt.tag, []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0")}
		ask(t, s, "127.0.0.1", tt.question) // another zone must not get this response from the cache
		if got := records(ask(t, s, tt.client, tt.question).Answer); got != tt.want {
			t.Errorf("%+v: got %s", tt, got)
		}
	}
}

func TestNodesThatDifferOnlyInCase(t *testing.T) {
	c := sample()
	c.members = append(c.members, member("N1", "10.0.0.9", membership.Alive))
	c.services["shop"] = []gossip.Instance{instance("N1", "10.0.0.9", gossip.ServicePassing, 1)}
	got := records(ask(t, newServer(c.config()), "127.0.0.1", "SRV shop.service.heartbeat.").Answer)
	if want := "SRV 1 256 8080 10-0-0-9.addr.heartbeat."; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got := ask(t, newServer(c.config()), "127.0.0.1", "A n1.node.heartbeat.").Answer; len(got) != 2 {
		t.Errorf("the name of two members has the records %v", got)
	}
}

func serve(t testing.TB, c *cluster) *Server { return serveConfig(t, c.config()) }

func serveConfig(t testing.TB, cfg Config) *Server {
	t.Helper()
	s, err := Listen(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- s.Serve(t.Context()) }()
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return s
}
