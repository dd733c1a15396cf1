//go:build unix

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"heartbeat/cmd/heartbeat/internal/test/testport"
	"heartbeat/simulator/testtier"
)

// withServices starts an agent with a service file, and returns it with the addresses for gossip and DNS.
func withServices(t *testing.T, name, services string, env ...string) (a *agent, seed, resolver string) {
	resolver = testport.Address(t)
	dir := filepath.Dir(scratchFile(t, "services.yaml", services))
	a = newAgent(t, name, append(env, "SERVICES_DIR="+dir, "DNS_ADDRESS="+resolver)...)
	return a, a.start().Advertise, resolver
}

func scratchFile(t *testing.T, name, text string) string {
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// resolves checks the sorted answers to "TYPE NAME".
func resolves(resolver, question, want string) func() error {
	return func() error {
		kind, name, _ := strings.Cut(question, " ")
		m, err := dns.Exchange(new(dns.Msg).SetQuestion(name+".heartbeat.", dns.StringToType[kind]), resolver)
		if err != nil {
			return err
		}
		var got []string
		for _, rr := range m.Answer {
			got = append(got, strings.TrimPrefix(rr.String(), rr.Header().String()))
		}
		if slices.Sort(got); !strings.EqualFold(strings.Join(got, ", "), want) {
			return fmt.Errorf("%s: got %s %q, want %q", question, dns.RcodeToString[m.Rcode], got, want)
		}
		return nil
	}
}

func (a *agent) renders(template, want string) func() error {
	return func() error {
		_, notes, status := heartbeat(a.t, []string{"HEARTBEAT_ADDRESS=" + a.api}, "render", "--once", template, template+".out")
		if got, _ := os.ReadFile(template + ".out"); status != 0 || notes != "" || string(got) != want {
			return fmt.Errorf("render exits %d with %q, want %q: %s", status, got, want, notes)
		}
		return nil
	}
}

// Lookups are cached, and still follow every change of an instance or of a node's tags.
func TestLookupsFollowZones(t *testing.T) {
	t.Parallel()
	n1, seed, resolver := withServices(t, "n1", `{name: web, port: 81, tags: {hosts: "example.org,*.example.org"}}`,
		"DNS_PREFER_TAG=zone")
	n2, _, _ := withServices(t, "n2", `{name: web, port: 82}`, "CLUSTER_SEEDS="+seed)
	template := scratchFile(t, "zone.tmpl", `{{range serving "web" "prefer=zone"}}{{.Node}}{{end}}`)
	eventually(t, n1.renders(pageFile(t, "features/traffic.md", "names.tmpl"), `server_name "example.org" "*.example.org";`+"\n"))
	const srv1, srv2 = " 81 n1.node.heartbeat.", " 82 n2.node.heartbeat."
	for _, step := range []struct {
		on                     *agent
		command, srv, rendered string
	}{
		{n1, "tags set zone=a", "1 25600" + srv1 + ", 2 25600" + srv2, "n1"},
		{n1, "drain web", "1 25600" + srv2 + ", 2 0" + srv1, "n2"},
		{n1, "undrain web", "1 25600" + srv1 + ", 2 25600" + srv2, "n1"},
		{n2, "tags set zone=a", "1 25600" + srv1 + ", 1 25600" + srv2, "n1n2"},
	} {
		env := []string{"HEARTBEAT_ADDRESS=" + step.on.api}
		if _, problem, status := heartbeat(t, env, strings.Fields(step.command)...); status != 0 {
			t.Fatalf("%s: %s", step.command, problem)
		}
		eventually(t, resolves(resolver, "SRV web.service", step.srv))
		eventually(t, n1.renders(template, step.rendered))
	}
	for cache, lookUp := range map[string]func() error{
		"dns": resolves(resolver, "A web.service", "127.0.0.1"), "api": n1.sends("n1 n2"),
	} {
		hits := "heartbeat_" + cache + `_cache_lookups_total{result="hit"}`
		before := n1.metrics()[hits]
		for range 50 {
			eventually(t, lookUp)
		}
		if got := n1.metrics()[hits] - before; got < 40 {
			t.Errorf("%s grew by %v in 50 lookups", hits, got)
		}
	}
}

func TestLookupsOfEveryKindOfInstance(t *testing.T) {
	t.Parallel()
	a, _, resolver := withServices(t, "n1", `
- {name: web, id: web-blue, port: 8080, tags: [blue, v2]}
- {name: web, id: web-green, port: 8081, tags: [green, v3]}
- {name: web, id: spare, address: 127.0.0.9, port: 8082, weight: 0}
- {name: syslog, address: localhost, port: 514, protocol: udp}
`)
	for question, want := range map[string]string{
		"A web.service":            "127.0.0.1",
		"SRV web.service":          "1 25600 8080 n1.node.heartbeat., 1 25600 8081 n1.node.heartbeat.",
		"SRV blue.web.service":     "1 25600 8080 n1.node.heartbeat.",
		"SRV _syslog._udp.service": "1 25600 514 localhost.",
		"A syslog.service":         "localhost.",
	} {
		eventually(t, resolves(resolver, question, want))
	}
	template := scratchFile(t, "all.tmpl", `{{range services}}{{range serving .}}{{.ID}} {{.Addr}}/{{.Protocol}};{{end}}{{end}}`)
	eventually(t, a.renders(template, "syslog localhost:514/udp;web-blue 127.0.0.1:8080/tcp;web-green 127.0.0.1:8081/tcp;"))
}

// With these options, unbound asks for each parent of a name, gives up at NXDOMAIN, and randomizes the case.
func TestUnboundWithStrictMinimization(t *testing.T) {
	testtier.System(t)
	testtier.NeedProgram(t, "unbound")
	t.Parallel()
	_, _, direct := withServices(t, "n1.rack.site", `{name: web, port: 81, tags: {color: blue, version: "2.4"}}`)
	const srv = "1 25600 81 n1.rack.site.node.heartbeat."
	eventually(t, resolves(direct, "SRV web.service", srv))
	port, stub := testport.Reserve(t, "127.0.0.1"), strings.Replace(direct, ":", "@", 1)
	config := scratchFile(t, "test.conf", fmt.Sprintf(`include: %q
server:
  interface: 127.0.0.1@%d
  outgoing-interface: 127.0.0.1
  do-ip6: no
  local-zone: "." refuse
  local-zone: "heartbeat." transparent
  username: ""
  chroot: ""
  pidfile: ""
  use-syslog: no
  qname-minimisation-strict: yes
  use-caps-for-id: yes
`, pageFile(t, "features/traffic.md", "unbound.conf", "127.0.0.1@8600", stub), port))
	unbound := &server{t: t, args: []string{"unbound", "-d", "-c", config}}
	unbound.start()
	t.Cleanup(unbound.kill)
	resolver := fmt.Sprint("127.0.0.1:", port)
	for _, name := range []string{"_web._tcp", "_web._blue", "BLUE.Web", "blue.color.web", "2.4.web"} {
		eventually(t, resolves(resolver, "SRV "+name+".service", srv))
	}
	eventually(t, resolves(resolver, "A n1.rack.site.node", "127.0.0.1"))
}
