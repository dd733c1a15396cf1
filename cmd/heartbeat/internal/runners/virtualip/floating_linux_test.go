package virtualip

import (
	"bytes"
	"context"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"heartbeat/cmd/heartbeat/internal/runners/leadrun/until"
	"heartbeat/gossip"
	"heartbeat/gossip/transport"
	"heartbeat/simulator/testtier"
)

// wire puts the test into a network namespace of its own, which ends with it, with two devices at one cable. It returns a socket that hears all at the far end.
func wire(t *testing.T) (heard func() []byte) {
	t.Helper()
	testtier.Need(t, os.Getuid() == 0, "root, for a network namespace")
	runtime.LockOSThread() // never unlocked: the thread ends with the test, and its namespace too
	ns, err := netns.New()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ns.Close() })
	near := &netlink.Veth{Name: "near", PeerName: "far"}
	if err := netlink.LinkAdd(near); err != nil {
		t.Fatal(err)
	}
	far, err := netlink.LinkByName("far")
	if err != nil {
		t.Fatal(err)
	}
	for _, link := range []netlink.Link{near, far} {
		if err := netlink.LinkSetUp(link); err != nil {
			t.Fatal(err)
		}
	}
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC, int(networkOrder(unix.ETH_P_ALL)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Close(fd) })
	if err := unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: networkOrder(unix.ETH_P_ALL), Ifindex: far.Attrs().Index}); err != nil {
		t.Fatal(err)
	}
	if err := unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &unix.Timeval{Sec: 5}); err != nil {
		t.Fatal(err)
	}
	return func() []byte {
		packet := make([]byte, 2048)
		n, err := unix.Read(fd, packet)
		if err != nil {
			t.Fatalf("nothing more was heard: %v", err)
		}
		return packet[:n]
	}
}

// ip runs ip(8) in the test's namespace, which a child inherits from the locked thread.
func ip(t *testing.T, args string) string {
	t.Helper()
	out, err := exec.Command(testtier.NeedProgram(t, "ip"), strings.Fields(args)...).CombinedOutput()
	if err != nil {
		t.Fatalf("ip %s: %v: %s", args, err, out)
	}
	return string(out)
}

func has(t *testing.T, prefix string) bool {
	t.Helper()
	return strings.Contains(ip(t, "-brief address"), " "+prefix+" ")
}

// hold adds addresses to the interface near, under a lease that has this much left.
func hold(t *testing.T, left time.Duration, prefixes ...string) *group {
	t.Helper()
	specs, err := Parse(prefixes, []string{"near"})
	check(t, err)
	g := &group{lease: newLease(t, left)}
	g.addresses, err = resolve(specs)
	check(t, err)
	for _, a := range g.addresses {
		check(t, a.protectSecondaries())
	}
	eventually(t, "the announcement", func() bool { check(t, g.refresh()); return g.addresses[0].announced != 0 })
	return g
}

func newLease(t *testing.T, left time.Duration) *until.Lease {
	shared, err := until.Share()
	check(t, err)
	shared.Set(gossip.Clock()+left, left)
	lease, err := until.Open(shared.Path())
	check(t, err)
	return lease
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func eventually(t *testing.T, what string, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(30 * time.Second); !done(); <-time.After(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}

func TestAddressIsAnnouncedAndGivenBack(t *testing.T) {
	testtier.System(t)
	for prefix, kind := range map[string][]byte{
		"10.9.0.9/24": {8, 6, 0, 1, 8, 0, 6, 4, 0, 1}, // ARP
		"fd09::9/64":  {0x86, 0xdd},
	} {
		t.Run(strings.ReplaceAll(prefix, "/", "-"), func(t *testing.T) {
			heard := wire(t)
			g := hold(t, time.Hour, prefix)
			addr := netip.MustParsePrefix(prefix).Addr()
			if route := ip(t, "route get "+addr.Next().String()); !has(t, prefix) || !strings.Contains(route, "dev near") {
				t.Errorf("the address or its route is missing: %s", route)
			}
			check(t, g.remove())
			if routes := ip(t, "route") + ip(t, "-6 route"); has(t, prefix) || strings.Contains(routes, prefix[:4]) {
				t.Errorf("the address or its route is left: %s", routes)
			}
			for {
				packet := heard()
				if !bytes.HasPrefix(packet[12:], kind) || !bytes.Contains(packet[14:], addr.AsSlice()) {
					continue
				}
				if addr.Is4() || len(packet) == 14+40+32 && packet[14+7] == 255 && packet[14+40] == 136 {
					return
				}
			}
		})
	}
}

// TestAddressGoesByItself has nobody who would take the address away. Just before it expires, another address changes,
// which postpones the kernel's next check by a second.
func TestAddressGoesByItself(t *testing.T) {
	testtier.System(t)
	for prefix, other := range map[string]string{"10.9.0.9/24": "10.8.0.1/24", "fd09::9/64": "fd08::1/64"} {
		t.Run(strings.ReplaceAll(prefix, "/", "-"), func(t *testing.T) {
			t.Parallel()
			wire(t)
			g := hold(t, 3750*time.Millisecond, prefix)
			eventually(t, "the end of the lifetime", func() bool { return gossip.Clock() > g.expires-80*time.Millisecond })
			addr, err := netlink.ParseAddr(other)
			check(t, err)
			addr.ValidLft, addr.PreferedLft = 100, 100
			check(t, netlink.AddrAdd(g.addresses[0].link, addr))
			check(t, netlink.AddrReplace(g.addresses[0].link, addr))
			eventually(t, "the removal", func() bool {
				late := gossip.Clock() - g.lease.Until()
				present := has(t, prefix)
				if present && late > 0 {
					t.Fatalf("the address is still there %v after the lease", late)
				}
				return !present
			})
		})
	}
}

func TestLongLeaseHasShortLifetime(t *testing.T) {
	testtier.System(t)
	wire(t)
	g := hold(t, 10*time.Minute, "10.9.0.9/24")
	all, err := netlink.AddrList(g.addresses[0].link, netlink.FAMILY_V4)
	if err != nil || len(all) != 1 || all[0].ValidLft > 10 {
		t.Errorf("got %+v, %v; the kernel is too late with lifetimes above 10 s", all, err)
	}
}

func TestHostKeepsItsRouteAndSourceAddress(t *testing.T) {
	testtier.System(t)
	for _, c := range []struct{ own, virtual, peer string }{
		{"fd09::1/64 nodad", "fd09::9/64", "fd09::8"},
		{"10.9.0.1/24", "10.9.0.9/24", "10.9.0.8"},
		{"10.9.0.1/16", "10.9.0.9/24", "10.9.0.8"},
	} {
		t.Run(strings.ReplaceAll(c.own, "/", "-"), func(t *testing.T) {
			wire(t)
			ip(t, "address add "+c.own+" dev near")
			routes := func() string { return ip(t, "route show proto kernel") + ip(t, "-6 route show fd09::/64 proto kernel") }
			eventually(t, "carrier", func() bool { return !strings.Contains(routes(), "linkdown") })
			before := routes()
			g := hold(t, time.Hour, c.virtual)
			own, _, _ := strings.Cut(c.own, "/")
			if route := ip(t, "route get "+c.peer); !strings.Contains(route, "src "+own+" ") {
				t.Errorf("outgoing connections use %s", route)
			}
			during := routes()
			check(t, g.remove())
			if after := routes(); during != before || after != before {
				t.Errorf("routes before:\n%sduring:\n%safter:\n%s", before, during, after)
			}
		})
	}
}

func TestRemovingOneAddressKeepsTheOthers(t *testing.T) {
	testtier.System(t)
	wire(t)
	for _, name := range []string{"all", "near"} {
		check(t, os.WriteFile("/proc/sys/net/ipv4/conf/"+name+"/promote_secondaries", []byte("0"), 0))
	}
	first := hold(t, time.Hour, "10.9.0.9/24", "fd09::9/64")
	hold(t, time.Hour, "10.9.0.10/24", "fd09::10/64")
	ip(t, "address add 10.9.0.1/24 dev near")
	check(t, first.remove())
	if !has(t, "10.9.0.10/24") || !has(t, "10.9.0.1/24") || !strings.Contains(ip(t, "route get fd09::1"), "dev near") {
		t.Errorf("left are:\n%s", ip(t, "-brief address"))
	}
}

func TestAgentNeverAdvertisesAVirtualIP(t *testing.T) {
	testtier.System(t)
	wire(t)
	ip(t, "address add 2001:db8::1/64 dev near nodad")
	hold(t, time.Hour, "10.9.0.9/24", "fd09::9/64") // private addresses would be preferred
	tr, err := transport.New(transport.Config{Bind: "::"})
	check(t, err)
	defer func() { check(t, tr.Shutdown()) }()
	if got, _, err := tr.FinalAdvertiseAddr("", 0); err != nil || got.String() != "2001:db8::1" {
		t.Errorf("advertises %v, %v", got, err)
	}
}

func TestOwnAddressIsRefused(t *testing.T) {
	testtier.System(t)
	wire(t)
	ip(t, "address add 10.9.0.1/16 dev near")
	ip(t, "address add 10.9.0.2/24 dev near valid_lft 600 preferred_lft 600") // as from DHCP
	ip(t, "address add 10.9.0.3/24 dev far")
	ip(t, "address add fd09::4/64 dev near valid_lft 600 preferred_lft 0")
	hold(t, time.Hour, "10.9.0.9/24")
	for prefix, want := range map[string]bool{
		"10.9.0.1/24": true, "10.9.0.2/24": true, "10.9.0.3/24": true, "fd09::4/64": true, "10.9.0.9/24": false,
	} {
		err := Check([]Spec{{netip.MustParsePrefix(prefix), "near"}})
		if (err != nil) != want || want && !strings.Contains(err.Error(), "own address") {
			t.Errorf("%s: %v", prefix, err)
		}
	}
	if Check([]Spec{{netip.MustParsePrefix("10.9.0.8/24"), "none"}}) == nil {
		t.Error("found an interface that does not exist")
	}
}

func TestShortLeaseIsRefused(t *testing.T) {
	if err := Hold(t.Context(), nil, newLease(t, 2*time.Second), nil); err == nil || !strings.Contains(err.Error(), "at least 3s") {
		t.Errorf("got %v", err)
	}
}

func TestLapseIsReported(t *testing.T) {
	shared, err := until.Share()
	check(t, err)
	shared.Set(gossip.Clock()+2*time.Second, MinLease)
	lease, err := until.Open(shared.Path())
	check(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	warning := ""
	check(t, Hold(ctx, nil, lease, func(text string) { warning = text; cancel() }))
	if !strings.Contains(warning, "raise --lease") {
		t.Errorf("got the warning %q", warning)
	}
}

func TestParse(t *testing.T) {
	for _, c := range []struct{ addresses, interfaces, want string }{
		{"10.0.0.9/24 fd00::9/64", "a", "[{10.0.0.9/24 a} {fd00::9/64 a}]"},
		{"10.0.0.9/24 fd00::9/64", "a b", "[{10.0.0.9/24 a} {fd00::9/64 b}]"},
		{"10.0.0.9/24", "a b", "once for each"},
		{"10.0.0.9/24", "", "--dev is missing"},
		{"10.0.0.9 fd00::9", "a", "[{10.0.0.9/32 a} {fd00::9/128 a}]"},
		{"fe80::9%a", "a", "give the interface separately"},
		{"10.0.0.9/33", "a", "is not an address"},
		{"10.0.0.9/24 10.0.0.9/32", "a", "twice"},
		{"224.0.0.9/24", "a", "unicast"},
		{"10.0.0.9/0", "a", "unicast"},
	} {
		if got := fmt.Sprint(Parse(strings.Fields(c.addresses), strings.Fields(c.interfaces))); !strings.Contains(got, c.want) {
			t.Errorf("%v: got %s", c, got)
		}
	}
}
