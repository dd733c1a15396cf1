package floating

import (
	"bytes"
	"context"
	"net/netip"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"heartbeat/gossip"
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
	near := &netlink.Veth{LinkAttrs: netlink.LinkAttrs{Name: "near"}, PeerName: "far"}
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

func has(t *testing.T, a *Address) bool {
	t.Helper()
	all, err := netlink.AddrList(a.link, netlink.FAMILY_ALL)
	if err != nil {
		t.Fatal(err)
	}
	for _, one := range all {
		if one.IP.Equal(a.addr.IP) {
			return true
		}
	}
	return false
}

func TestAddressIsAnnouncedAndGivenBack(t *testing.T) {
	testtier.System(t)
	for prefix, kind := range map[string][]byte{
		"10.9.0.9/24": {8, 6, 0, 1, 8, 0, 6, 4, 0, 1}, // ARP
		"fd09::9/64":  {0x86, 0xdd},
	} {
		t.Run(strings.ReplaceAll(prefix, "/", "-"), func(t *testing.T) {
			heard := wire(t)
			a, err := New(netip.MustParsePrefix(prefix), "near")
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithCancel(t.Context())
			looks := 0
			err = a.Hold(ctx, func() time.Duration {
				if looks++; looks == 2 {
					if !has(t, a) {
						t.Error("the address is not there")
					}
					cancel()
				}
				return time.Hour + gossip.Clock()
			})
			if err != nil || has(t, a) {
				t.Errorf("%v; the address is still there: %v", err, has(t, a))
			}
			for {
				packet := heard()
				if !bytes.HasPrefix(packet[12:], kind) || !bytes.Contains(packet[14:], a.ip.AsSlice()) {
					continue
				}
				if a.ip.Is4() || len(packet) == 14+40+32 && packet[14+7] == 255 && packet[14+40] == 136 {
					return
				}
			}
		})
	}
}

// TestAddressGoesByItself has nobody who would take the address away.
func TestAddressGoesByItself(t *testing.T) {
	testtier.System(t)
	wire(t)
	a, err := New(netip.MustParsePrefix("10.9.0.9/24"), "near")
	if err != nil {
		t.Fatal(err)
	}
	until := gossip.Clock() + 3*time.Second
	if err := a.renew(until); err != nil || !has(t, a) {
		t.Fatalf("the address is not there: %v", err)
	}
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for has(t, a) {
		if now := gossip.Clock(); now > until {
			t.Fatalf("the address is still there %v after the lease", now-until)
		}
		<-tick.C
	}
}

func TestAddressOfAnother(t *testing.T) {
	testtier.System(t)
	wire(t)
	link, err := netlink.LinkByName("near")
	if err != nil {
		t.Fatal(err)
	}
	addr, err := netlink.ParseAddr("10.9.0.9/16")
	if err != nil {
		t.Fatal(err)
	}
	if err := netlink.AddrAdd(link, addr); err != nil {
		t.Fatal(err)
	}
	if _, err := New(netip.MustParsePrefix("10.9.0.9/24"), "near"); err == nil || !strings.Contains(err.Error(), "for good") {
		t.Errorf("an address of the machine's own is taken: %v", err)
	}
	if _, err := New(netip.MustParsePrefix("10.9.0.8/24"), "none"); err == nil {
		t.Error("a device was found that is not there")
	}
}
