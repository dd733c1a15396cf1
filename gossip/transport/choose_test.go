package transport

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
)

// read applies a list such as "eth0 10.0.0.5/24 default, seed 10.0.0.1 10.0.0.5, saved 10.0.0.5". A seed or a member
// is followed by the source of its route. Settings and routes stay for later steps; the host's addresses do not.
func (s *situation) read(text string) {
	s.host = nil
	var seeds, members []route
	for part := range strings.SplitSeq(text, ",") {
		words := append(strings.Fields(part), "", "", "")
		has := func(flag string) bool { return slices.Contains(words, flag) }
		addr, _ := netip.ParseAddr(words[1])
		source, _ := netip.ParseAddr(words[2])
		switch words[0] {
		case "":
		case "bind":
			if s.families = anyFamily; addr.Is4() {
				s.families = onlyIPv4
			} else if !addr.IsValid() {
				s.iface = words[1]
			}
		case "allowed":
			s.allowed = append(s.allowed, netip.MustParsePrefix(words[1]))
		case "saved":
			s.last.saved = addr
		case "proven":
			s.last.proven, s.last.onIPv4 = addr, s.membersOnIPv4()
		case "seed":
			seeds = append(seeds, route{addr, source})
			s.seeds = seeds
		case "member":
			members = append(members, route{addr, source})
			s.members = members
		default:
			prefix := netip.PrefixFrom(addr, min(addr.BitLen()-8, 64))
			if !addr.IsValid() {
				prefix = netip.MustParsePrefix(words[1])
			}
			s.host = append(s.host, hostAddr{
				iface: words[0], addr: prefix.Addr(), bits: prefix.Bits(), bridge: words[0] == "docker0",
				uplink: has("default"), down: has("down"), temporary: has("temporary"), tentative: has("tentative"),
				noDAD: has("nodad"), deprecated: has("deprecated"), expires: has("expires"),
			})
		}
	}
}

func TestChoose(t *testing.T) {
	const (
		v4, v6, both = "eth0 10.0.0.5", "eth0 fd00::5", "eth0 10.0.0.5, eth0 fd00::5"
		on4, on6     = ", member 10.0.0.1 10.0.0.5", ", member fd00::1 fd00::5"
		to4, to6     = " -> 10.0.0.5", " -> fd00::5"
		proven6      = ", saved fd00::5, proven fd00::5"
		nat          = "nat0 10.0.2.15 default, "
	)
	for name, steps := range map[string][]string{
		"private before public":  {"eth1 203.0.113.5 default, lo 127.0.0.1, " + v4 + to4},
		"default route":          {v4 + ", eth1 192.168.1.5 default -> 192.168.1.5"},
		"public before a bridge": {"docker0 172.17.0.1, eth0 203.0.113.5 -> 203.0.113.5"},
		"bridge as the uplink":   {"docker0 10.0.0.5 default, eth0 203.0.113.5" + to4},
		"bridge before loopback": {"lo 127.0.0.1, docker0 172.17.0.1 -> 172.17.0.1", "docker0 172.17.0.1, " + v4 + to4},
		"ULA before public":      {"eth0 2001:db8::1, " + v6 + to6},
		"IPv4 first":             {v6 + ", eth0 203.0.113.5 -> 203.0.113.5"},
		"bound to ::":            {"bind ::, eth0 203.0.113.5, " + v6 + to6, both + on4 + to6},
		"bound to 0.0.0.0":       {"bind 0.0.0.0, saved fd00::5, " + both + on6 + to4},
		"allowed networks":       {"allowed fd00::/64, " + both + on4 + to6},
		"first among equals":     {v4 + ", eth0 10.0.0.6" + to4},
		"link-local":             {"eth0 fe80::1, eth0 169.254.1.1 -> gone"},
		"interface down":         {"eth1 10.1.0.5 down, " + v4 + to4, nat + v4 + " down" + to4},

		"late IPv6 network": {"lo ::1, lo 127.0.0.1 -> 127.0.0.1", "lo 127.0.0.1, " + v6 + to6},
		"late network":      {"lo 127.0.0.1 -> 127.0.0.1", "lo 127.0.0.1, docker0 172.17.0.1 -> 127.0.0.1", v4 + to4},
		"new lease":         {v4 + to4, nat + "eth0 203.0.113.9 -> 203.0.113.9"},
		"better address":    {v4 + to4, nat + v4 + to4},
		"link flaps":        {v4 + to4, "eth1 10.9.0.5 -> gone", "lo 127.0.0.1 -> gone", " -> gone", v4 + to4},
		"other uplink":      {v4 + to4, nat + " -> 10.0.2.15", "nat0 10.0.2.15 -> 10.0.2.15", nat + v4 + to4},
		"bridge takes over": {v4 + to4, "br0 10.0.0.5" + to4, "br0 10.0.0.6, eth0 10.0.0.7 -> 10.0.0.6"},

		"data link lost":         {"saved 10.0.0.5, " + nat + v4 + on4 + to4, nat + " -> gone", nat + v4 + to4},
		"data link renumbered":   {"saved 10.0.0.5, " + nat + v4 + on4 + to4, nat + "eth0 10.1.0.5 -> 10.1.0.5"},
		"new interface":          {v4 + on4 + to4, nat + " -> 10.0.2.15"},
		"second link to members": {v4 + ", eth1 10.0.0.6" + on4 + to4, "eth1 10.0.0.6 default -> 10.0.0.6"},

		"route to the seed":   {nat + v4 + " -> 10.0.2.15", nat + v4 + ", seed 10.0.0.1 10.0.0.5" + to4},
		"any seed's route":    {v4 + to4, nat + v4 + ", seed 10.7.0.1 10.0.2.15, seed 10.0.0.1 10.0.0.5" + to4},
		"own seed":            {nat + v4 + ", seed 10.0.0.5 10.0.0.5" + to4},
		"own seed is virtual": {v4 + to4, v4 + ", eth0 10.0.0.9, seed 10.0.0.9 10.0.0.9" + to4},
		"IPv6 seed":           {both + to4, both + ", seed fd00::1 fd00::5" + to6, both + on6 + to6},
		"seed on a bridge":    {nat + "docker0 10.0.0.5, seed 10.0.0.1 10.0.0.5" + to4},
		"saved before seeds":  {"saved 10.0.0.5, seed 10.7.0.1 10.0.2.15, " + nat + v4 + to4},
		"saved comes late":    {"saved 10.0.0.5, " + nat + "member 10.0.0.1 10.0.2.15 -> 10.0.2.15", nat + v4 + to4},

		"first host":            {nat + v4 + " -> 10.0.2.15", nat + v4 + on4 + to4},
		"first host, saved":     {"saved 10.0.2.15, " + nat + v4 + on4 + " -> 10.0.2.15"},
		"first host, container": {v4 + to4, v4 + ", docker0 172.17.0.1, member 172.17.0.2 172.17.0.1" + to4},

		"late IPv4":              {"saved 10.0.0.5, " + v6 + on6 + to6, both + to4},
		"late, new IPv4":         {"saved 10.0.0.4, " + v6 + on6 + to6, both + to4},
		"late IPv4, no state":    {v6 + ", member 10.0.0.1" + to6, nat + both + on4 + to4},
		"late IPv4, alone":       {v6 + to6, both + to4},
		"late IPv4, interface":   {"bind eth0, saved 10.0.0.5, " + nat + v6 + to6, both + to4},
		"late IPv6":              {"saved fd00::5, " + both + " tentative, member fd00::1" + to4, both + on6 + to6},
		"lost IPv4":              {both + on4 + to4, v6 + " default -> gone"},
		"strayed to IPv6":        {"saved fd00::5, " + both + to6, both + on4 + to4, both + on6 + to4},
		"IPv6 cluster gets IPv4": {v6 + on6 + to6, both + to6, both + on6 + on4 + to6},
		"no IPv4 route":          {"saved fd00::5, member 10.7.0.1, " + both + to6},
		"only IPv6 works":        {both + on4 + proven6 + to6},
		"members get leases":     {both + on6 + on6 + proven6 + to6, both + on4 + on6 + to6, both + on4 + on4 + to4},
		"last one gets a lease":  {both + on4 + on4 + on6 + proven6 + to6, both + on4 + on4 + on4 + to4},

		"temporary":             {"eth0 fd00::9 temporary, saved fd00::9, seed fd00::1 fd00::9, " + both + to6},
		"newer in the subnet":   {both + ", eth0 fd00::9, seed fd00::1 fd00::9" + to6},
		"older, without DAD":    {"eth0 fd00::9 nodad, " + v6 + to6},
		"another subnet":        {"eth0 fd01::5, seed fd00::1 fd00::5, " + v6 + to6},
		"virtual /128":          {v6 + ", eth0 fd01::9/128, saved fd01::9" + to6},
		"virtual comes first":   {"eth0 fd00::9/128 nodad -> fd00::9", "eth0 fd00::9/128 nodad, " + v6 + to6},
		"virtual, deprecated":   {"eth0 fd00::9 deprecated, " + v6 + to6},
		"own virtual IP":        {"eth0 10.0.0.9 deprecated expires -> gone"},
		"virtual /32 remains":   {v4 + on4 + to4, "eth0 10.0.0.9/32 -> gone", "eth0 10.0.0.9/32, " + v4 + to4},
		"foreign /32 remains":   {v4 + to4, "eth0 10.7.0.9/32 -> gone", "eth0 10.7.0.9/32, eth0 10.0.0.6 -> 10.0.0.6"},
		"virtual /128 remains":  {v6 + on6 + to6, "eth0 fd00::9/128 -> gone", "eth0 fd00::9/128, " + v6 + to6},
		"virtual /32 is saved":  {"saved 10.0.0.9, eth0 10.0.0.9/32, " + v4 + to4},
		"tunnel's /32":          {v4 + to4, v4 + ", wg0 10.7.0.5/32, seed 10.7.0.1 10.7.0.5 -> 10.7.0.5"},
		"DHCPv6":                {"eth0 fd00::9, eth0 fd00::5/128 expires, saved fd00::5" + to6},
		"static /128":           {"eth0 fd00::5/128, eth0 fd00::9 expires" + to6},
		"former one is virtual": {"eth0 10.0.0.9, member 10.0.0.1 -> 10.0.0.9", v4 + to4, v4 + ", eth0 10.0.0.9" + to4},
	} {
		s := situation{families: ipv4First}
		for _, step := range steps {
			text, want, _ := strings.Cut(step, " -> ")
			s.read(text)
			for range 2 { // the same facts must not move the node again
				next, ok := choose(s)
				got := "gone"
				if s.last = next; ok {
					got = next.addr.String()
				}
				if got != want {
					t.Errorf("%s: with %q it is %s, want %s", name, text, got, want)
				}
			}
		}
	}
}

func TestFacingMembers(t *testing.T) {
	const host = "mgmt 10.8.0.2 default, data 10.9.0.2, "
	const onData, onMgmt = "10.9.0.1 10.9.0.2, ", "10.8.0.3 10.8.0.2, "
	for text, want := range map[string]string{
		"seed " + onData + "member " + onData:                                         "10.9.0.2",
		"seed " + onData + "member " + onData + "member " + onMgmt:                    "10.9.0.2",
		"seed " + onData + "seed " + onMgmt + "member " + onData:                      "10.9.0.2",
		"seed " + onData + "seed " + onMgmt + "member " + onData + "member " + onMgmt: "",
		"member " + onData:                                 "10.9.0.2",
		"member " + onData + "member " + onMgmt:            "",
		"seed " + onMgmt + "member " + onData:              "",
		"seed " + onData + "member " + onMgmt:              "",
		"seed " + onData:                                   "",
		"allowed 10.8.0.0/24, member " + onData:            "",
		"bind mgmt, member " + onData:                      "",
		"docker0 172.17.0.1, member 172.17.0.2 172.17.0.1": "",
	} {
		var s situation
		s.read(host + text)
		s.last.hostAddr = s.host[0]
		if wanted, _ := netip.ParseAddr(want); s.facingMembers() != wanted {
			t.Errorf("%s: got %v, want %q", text, s.facingMembers(), want)
		}
	}
}
