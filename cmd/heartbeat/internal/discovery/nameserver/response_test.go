package nameserver

import (
	"fmt"
	"net"
	"net/netip"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"heartbeat/gossip"
	"heartbeat/gossip/transport/transporttest"
	"heartbeat/membership"
)

var loopback = netip.MustParseAddr("127.0.0.1")

// newQuery takes "TYPE NAME".
func newQuery(question string) *dns.Msg {
	kind, name, _ := strings.Cut(question, " ")
	return new(dns.Msg).SetQuestion(name, dns.StringToType[kind])
}

func packed(t testing.TB, m *dns.Msg) []byte {
	t.Helper()
	packet, err := m.Pack()
	if err != nil {
		t.Fatal(err)
	}
	return packet
}

func unpacked(t testing.TB, packet []byte) *dns.Msg {
	t.Helper()
	m := new(dns.Msg)
	if err := m.Unpack(packet); err != nil {
		t.Fatalf("%v: %x", err, packet)
	}
	return m
}

func ask(t testing.TB, s *Server, client, question string) *dns.Msg {
	t.Helper()
	q := newQuery(question)
	m := unpacked(t, s.respond(nil, packed(t, q), netip.MustParseAddr(client), true))
	if m.Id != q.Id || m.Question[0] != q.Question[0] {
		t.Fatalf("the response does not echo the query:\n%v\n%v", q, m)
	}
	return m
}

// many has n instances of the service "many". Each runs on a node that is named after its address.
func many(n int) *cluster {
	c := sample()
	for i := range n {
		addr := fmt.Sprintf("10.1.%d.%d", i/250, i%250+1)
		c.members = append(c.members, member(hyphens.Replace(addr), addr, membership.Alive))
		c.services["many"] = append(c.services["many"], instance(hyphens.Replace(addr), addr, gossip.ServicePassing, 100))
	}
	return c
}

func TestResponseSizes(t *testing.T) {
	for _, n := range []int{1, 10, 100, 600, 2000} {
		s := newServer(many(n).config())
		for _, limit := range []int{512, 513, 1232, 4500, maxPacket, dns.MaxMsgSize} {
			q := newQuery("SRV many.service.heartbeat.").SetEdns0(uint16(limit), false)
			out := s.respond(nil, packed(t, q), loopback, limit == dns.MaxMsgSize)
			m := unpacked(t, out)
			glue := m.Extra[:len(m.Extra)-1]
			if len(out) > limit || m.Truncated != (len(m.Answer) < n) || len(glue) < n && len(out) < limit-50 || m.IsEdns0() == nil {
				t.Errorf("%d instances in %d bytes: %d bytes, %d answers, %d addresses, TC=%v",
					n, limit, len(out), len(m.Answer), len(glue), m.Truncated)
			}
			for _, rr := range glue {
				if rr.Header().Name != hyphens.Replace(dns.Field(rr, 1))+".node.heartbeat." {
					t.Fatalf("%d instances in %d bytes: wrong address: %v", n, limit, rr)
				}
			}
		}
	}
	q := packed(t, newQuery("A MANY.service.heartbeat."))
	if got, want := len(newServer(many(5).config()).respond(nil, q, loopback, false)), len(q)+5*16; got != want {
		t.Errorf("five compressed A records take %d bytes, want %d", got, want)
	}
}

func TestFirstRecordsAreSpreadEvenly(t *testing.T) {
	const each, tolerance = 1000, 220 // seven standard deviations
	for _, n := range []int{2, 5, 100} {
		for _, kind := range []string{"A", "SRV"} {
			c := many(n)
			c.services["many"] = append(c.services["many"], instance("n1", "10.0.0.1", gossip.ServiceDraining, 100))
			s, q, firsts := newServer(c.config()), packed(t, newQuery(kind+" many.service.heartbeat.")), map[string]int{}
			var out []byte
			for range n * each {
				out = s.respond(out, q, loopback, false)
				first := out[len(q):]
				firsts[string(first[12:][:wire.Uint16(first[10:])])]++
			}
			for first, count := range firsts {
				if len(firsts) != n || count < each-tolerance || count > each+tolerance {
					t.Fatalf("%s: %d of %d instances came first, %q %d times", kind, len(firsts), n, first, count)
				}
			}
		}
	}
}

func TestCache(t *testing.T) {
	c := many(20)
	s := newServer(c.config())
	q, buf := packed(t, newQuery("A many.service.heartbeat.")), make([]byte, maxPacket)
	if allocs := testing.AllocsPerRun(10, func() { s.respond(buf, q, loopback, false) }); allocs > 1 {
		t.Errorf("a cached response allocates %v times", allocs)
	}
	ask(t, s, "127.0.0.1", "A db.lead.heartbeat.")
	c.leads[0].Node = "n1"
	if got := told(ask(t, s, "127.0.0.1", "A db.lead.heartbeat.")); got != "A 10.0.0.1" {
		t.Errorf("after a failover: %s", got)
	}
	s.cfg = many(1).config()
	if got := told(ask(t, s, "127.0.0.1", "A many.service.heartbeat.")); got != "A 10.1.0.1" {
		t.Errorf("after a change: %s", got)
	}
	const names = maxCacheBytes / (2 * recordOverhead)
	for i := range names {
		s.respond(buf, packed(t, newQuery(fmt.Sprintf("A x%d.heartbeat.", i))), loopback, false)
	}
	if len(s.cache.responses) >= names {
		t.Errorf("the cache has grown to %d bytes", s.cache.size)
	}
}

func TestUnusualQueries(t *testing.T) {
	s := serve(t, sample())
	for name, tt := range map[string]struct {
		change func(*dns.Msg)
		rcode  int
	}{
		"advertised size": {func(m *dns.Msg) {
			m.IsEdns0().Option = []dns.EDNS0{&dns.EDNS0_PADDING{Padding: make([]byte, maxPacket-m.Len()-4)}}
		}, dns.RcodeSuccess},
		"EDNS version 1": {func(m *dns.Msg) { m.IsEdns0().SetVersion(1) }, dns.RcodeBadVers},
		"two OPTs":       {func(m *dns.Msg) { m.SetEdns0(512, false) }, dns.RcodeFormatError},
		"no question":    {func(m *dns.Msg) { m.Question = nil }, dns.RcodeFormatError},
		"update":         {func(m *dns.Msg) { m.Opcode = dns.OpcodeUpdate }, dns.RcodeNotImplemented},
	} {
		for _, network := range []string{"udp", "tcp"} {
			q := newQuery("A web.service.heartbeat.").SetEdns0(1232, false)
			tt.change(q)
			m, _, err := (&dns.Client{Net: network, Timeout: time.Minute}).Exchange(q, s.Address())
			if err != nil || m.Rcode != tt.rcode {
				t.Errorf("%s over %s: %v\n%v", name, network, err, m)
			}
		}
	}
}

func TestWildcardRespondsFromTheQueriedAddress(t *testing.T) {
	transporttest.NeedLoopbacks(t)
	if runtime.GOOS != "linux" {
		t.Skip("needs a second loopback address")
	}
	cfg := sample().config()
	cfg.Address = "0.0.0.0:0"
	address := fmt.Sprint("127.35.0.9:", netip.MustParseAddrPort(serveConfig(t, cfg).Address()).Port())
	if _, _, err := (&dns.Client{Timeout: 20 * time.Second}).Exchange(newQuery("SOA heartbeat."), address); err != nil {
		t.Error(err)
	}
}

// The packets queue up before the server starts, so it reads them in batches. Some of them get no response.
func TestEachClientGetsItsOwnResponse(t *testing.T) {
	s, err := Listen(t.Context(), many(40).config())
	if err != nil {
		t.Fatal(err)
	}
	clients := map[string]*dns.Conn{}
	for i := range 40 {
		conn, err := net.Dial("udp", s.Address())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(time.Minute))
		_, _ = conn.Write(make([]byte, i%headerSize))
		_, _ = conn.Write(packed(t, newQuery(fmt.Sprintf("A 10-1-0-%d.node.heartbeat.", i+1))))
		clients[fmt.Sprint("A 10.1.0.", i+1)] = &dns.Conn{Conn: conn}
	}
	go s.Serve(t.Context())
	for want, client := range clients {
		if m, err := client.ReadMsg(); err != nil || told(m) != want {
			t.Fatalf("got %v, %v; want %s", m, err, want)
		}
	}
}

func FuzzReply(f *testing.F) {
	for _, name := range []string{"v2.app.service.heartbeat.", "_web._tcp.service.heartbeat.", "n1.node.heartbeat.", "."} {
		f.Add(packed(f, newQuery("A "+name)))
		whole := packed(f, newQuery("SRV "+name).SetEdns0(65535, true))
		for n := range whole {
			f.Add(whole[:n+1])
		}
	}
	s := newServer(sample().config())
	f.Fuzz(func(t *testing.T, packet []byte) {
		out := s.respond(nil, packet, loopback, false)
		if len(out) == 0 {
			return
		}
		if m := unpacked(t, out); len(out) > maxPacket || m.Rcode == dns.RcodeServerFailure {
			t.Errorf("%d bytes: %v", len(out), m)
		}
		if len(s.respond(nil, out, loopback, false)) > 0 {
			t.Error("a response got a response")
		}
	})
}

func BenchmarkReply(b *testing.B) {
	s, buf := newServer(many(100).config()), make([]byte, maxPacket)
	q := packed(b, newQuery("SRV _many._tcp.service.heartbeat.").SetEdns0(maxPacket, false))
	for b.Loop() {
		s.respond(buf, q, loopback, false)
	}
}
