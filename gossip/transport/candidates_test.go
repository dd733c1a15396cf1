package transport

import (
	"net/netip"
	"strings"
	"testing"
)

func TestCandidatesNarrowTheChoice(t *testing.T) {
	const host = "docker0 172.17.0.1, nat0 10.0.2.15 default, eth1 10.8.0.5, eth0 192.168.1.5"
	for _, c := range []struct {
		candidates  []string
		hints, want string
	}{
		{[]string{"10.8.0.5", "192.168.1.5"}, ", seed 192.168.1.1 192.168.1.5", "192.168.1.5"},
		{[]string{"10.8.0.5", "192.168.1.5"}, ", saved 192.168.1.5", "192.168.1.5"},
		{[]string{"172.17.0.1", "192.168.1.5"}, "", "192.168.1.5"},
		{[]string{"172.17.0.1", "192.168.1.5"}, ", saved 10.8.0.5, seed 10.8.0.1 10.8.0.5", "192.168.1.5"},
		{[]string{"10.7.0.1", "10.7.0.2"}, "", "invalid IP"},
	} {
		s := situation{families: ipv4First}
		for _, text := range c.candidates {
			s.among = append(s.among, netip.MustParseAddr(text))
		}
		s.read(host + c.hints)
		if got, _ := choose(s); got.addr.String() != c.want {
			t.Errorf("%+v: got %v", c, got.addr)
		}
	}
}

func TestLostAddressNamesANewLeaseThatIsNoCandidate(t *testing.T) {
	for host, want := range map[string]string{
		"eth0 10.9.0.22 default": "(10.9.0.2), which now has 10.9.0.22",
		"docker0 172.17.0.1":     "(10.9.0.2)",
	} {
		var before situation
		before.read("eth0 10.9.0.2 default")
		s := situation{families: onlyIPv4, among: []netip.Addr{before.host[0].addr, netip.MustParseAddr("10.8.0.2")}}
		s.last, _ = choose(before)
		s.read(host)
		if _, ok := choose(s); ok || !strings.HasSuffix(s.errGone().Error(), want) {
			t.Errorf("%s: an address was chosen: %v; the error is %q", host, ok, s.errGone())
		}
	}
}
