//go:build unix

package promises

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
)

// testDNS pins the name forms, each as "NAME TYPE ANSWER" for the sample cluster. To discover new forms, it tries
// every word in the name server's source as a label.
func testDNS(t *testing.T, a *agent) {
	client := dns.Client{Timeout: 30 * time.Second}
	lookUp := func(name string) (lines []string) {
		for _, kind := range []string{"A", "AAAA", "SRV", "TXT", "PTR", "SOA", "NS"} {
			resp, _, err := client.Exchange(new(dns.Msg).SetQuestion(name, dns.StringToType[kind]), a.dns)
			if err != nil {
				t.Fatalf("%s %s: %v", name, kind, err)
			}
			if resp.Rcode == dns.RcodeNameError {
				break
			}
			for _, rr := range resp.Answer {
				answer, _, _ := strings.Cut(dns.Field(rr, 1), "=") // of TXT records, only the key is stable
				if srv, ok := rr.(*dns.SRV); ok {
					answer = fmt.Sprint(srv.Port)
				}
				lines = append(lines, name+" "+kind+" "+answer)
			}
		}
		return lines
	}
	await(t, func() string { return strings.Join(lookUp("db.lead.heartbeat."), "\n") }, "A 127.0.0.1")

	names := []string{"heartbeat.", "cache.service.heartbeat.", "six.service.heartbeat.", "9.2.31.127.in-addr.arpa."}
	names = append(names, "web.service.dc1.heartbeat.", "_web._tcp.service.dc1.heartbeat.", "n1.node.dc1.heartbeat.")
	for _, word := range literals(syntax(t, "/nameserver"), `_?[a-z]+`) {
		for _, form := range []string{
			"%s", "web.%s", "n1.%s", "db.%s", "client-1.%s", "127-31-2-9.%s", "--1.%s", "_web.%s.service", "%s.web.service",
			"v2.web.%s", "version-v2.web.%s", "v2.version.web.%s", "n1.web.%s", "_web._v2.%s", "_db._tcp.%s",
		} {
			names = append(names, fmt.Sprintf(form, word)+".heartbeat.")
		}
	}
	var offered []string
	for _, name := range names {
		offered = append(offered, lookUp(name)...)
	}
	keep(t, "dns", offered, func(promise string) error { return among(lookUp(strings.Fields(promise)[0]))(promise) })
}
