//go:build linux

package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"
)

// kindPong records that Host answered the ping number Value at the virtual IP.
const kindPong = "pong"

const (
	pingEvery = 20 * time.Millisecond
	vipUnit   = "lead-vip"
)

// vipLease is the lease of the run, or the shortest one that a virtual IP may have.
func vipLease() time.Duration { return max(*lease, 3*time.Second) }

// vipWorkload holds a virtual IP as docs/features/lead.md does. With --tries 1, a killed `heartbeat address` releases
// the lead. The client sends each ping to all hosts at once, and their kernels answer, so it also sees a frozen host's
// address.
func vipWorkload() *workload {
	holder := func(c *cluster, r *rand.Rand) *host {
		return named(r, c.hosts, c.history.read().last(kindPong, "").Host)
	}
	failover := 2*vipLease() + *slack + time.Second // like all limits here, it includes the lease that proves success
	return &workload{
		name: "vip",
		start: func(c *cluster) {
			c.needVoters()
			vip := c.hosts[0].lan.Address(199)
			for _, h := range c.hosts {
				h.install(vipUnit, time.Second, h.program, "lead", "run", "vip", "--tries", "1", "--lease", vipLease().String(),
					"--", h.program, "address", vip.String()+echoOf(vip).prefix, "--dev", "eth0")
			}
			startPings(c, vip)
		},
		recovered:     vipAnswers,
		recoveryLimit: 3*vipLease() + *slack + electionTime,
		progress: func(o outage) (bool, error) {
			_, err := vipAnswers(nil, o.events)
			return o.quorum, err
		},
		progressLimit: 3*vipLease() + *slack + electionTime,
		limitsAlone: map[string]time.Duration{
			"power-loss": failover, "lose-host": failover, "isolate": failover, "unplug": failover, "freeze": failover, "kill-agent": failover,
		},
		invariants: checkOneAnswers,
		exercised:  func(h history) bool { return changesHost(h, func(e event) bool { return e.Kind == kindPong }) },
		exercise:   "the virtual IP never moved",
		lease:      vipLease(),
		gather: func(c *cluster, to *host) {
			c.moveLead("vip", to, func(h history) string { return h.last(kindPong, "").Host })
		},
		targets: func(h history) []string { return []string{h.last(kindPong, "").Host} },
		faults: []fault{
			{"kill-address", func(c *cluster, r *rand.Rand) (string, func()) {
				h := holder(c, r)
				return fmt.Sprint(h, ", processes: ", h.Signal(syscall.SIGKILL, commandStarts(h.program+" address "))), nil
			}},
			{"pause-address", func(c *cluster, r *rand.Rand) (string, func()) {
				h := holder(c, r)
				return h.name, h.pauseProcesses(commandStarts(h.program + " address "))
			}},
			{"pause-standby", func(c *cluster, r *rand.Rand) (string, func()) {
				h := holder(c, r)
				standby := oneOf(r, slices.DeleteFunc(slices.Clone(c.hosts), func(other *host) bool { return other == h })...)
				resume := standby.pause(vipUnit)
				c.operate(h, "lead", "move", "--timeout", "3s", "--to", standby.name, "vip")
				return standby.name, resume
			}},
			{"kill-supervisors", func(c *cluster, r *rand.Rand) (string, func()) {
				h := holder(c, r)
				supervisors := commandStarts(h.program+" lead run ", h.program+" lead keep ")
				h.Signal(syscall.SIGSTOP, supervisors)
				return fmt.Sprint(h, ", processes: ", h.Signal(syscall.SIGKILL, supervisors)), nil
			}},
		},
	}
}

// commandStarts matches the processes whose command line starts with one of the prefixes.
func commandStarts(prefixes ...string) func(pid int) bool {
	return func(pid int) bool {
		line := commandLine(pid)
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(line, prefix) })
	}
}

func commandHas(text string) func(pid int) bool {
	return func(pid int) bool { return strings.Contains(commandLine(pid), text) }
}

func commandLine(pid int) string {
	data, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) // it may have exited
	return strings.ReplaceAll(string(data), "\x00", " ")
}

// echo describes a ping of one address family. The offsets are those in the reply's IP packet.
type echo struct {
	prefix, network        string
	etherType              uint16
	request                icmp.Type
	protocol, reply        byte
	protocolAt, source, at int
}

func echoOf(addr netip.Addr) echo {
	if addr.Is4() {
		return echo{"/24", "ip4:icmp", unix.ETH_P_IP, ipv4.ICMPTypeEcho, unix.IPPROTO_ICMP, byte(ipv4.ICMPTypeEchoReply), 9, 12, 20}
	}
	return echo{"/64", "ip6:58", unix.ETH_P_IPV6, ipv6.ICMPTypeEchoRequest, unix.IPPROTO_ICMPV6, byte(ipv6.ICMPTypeEchoReply), 6, 8, 40}
}

// startPings pings an address through the broadcast MAC address, and records whose MAC address each answer comes from.
func startPings(c *cluster, vip netip.Addr) {
	names := map[string]string{}
	for _, h := range c.hosts {
		links, err := netlink.NewHandleAt(netns.NsHandle(h.lan.Namespace(h.index)), unix.NETLINK_ROUTE)
		must(err)
		link, err := links.LinkByName("eth0")
		must(err)
		names[string(link.Attrs().HardwareAddr)] = h.name
		links.Close()
	}
	link, err := netlink.LinkByName("eth0")
	must(err)
	must(netlink.NeighSet(&netlink.Neigh{LinkIndex: link.Attrs().Index, State: netlink.NUD_PERMANENT, IP: vip.AsSlice(),
		HardwareAddr: net.HardwareAddr{255, 255, 255, 255, 255, 255}}))
	echo := echoOf(vip)
	out, err := net.DialIP(echo.network, nil, &net.IPAddr{IP: vip.AsSlice()})
	must(err)
	ipInNetworkOrder := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, echo.etherType))
	in, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, int(ipInNetworkOrder))
	must(err)
	go func() {
		for number := uint64(1); ; number++ {
			ping := icmp.Message{Type: echo.request, Body: &icmp.Echo{Data: binary.BigEndian.AppendUint64(nil, number)}}
			packet, err := ping.Marshal(nil)
			must(err)
			_, _ = out.Write(packet) // a lost ping shows as a missing answer
			time.Sleep(pingEvery)
		}
	}()
	go func() {
		for packet := make([]byte, 64); ; {
			n, from, err := unix.Recvfrom(in, packet, 0)
			if errors.Is(err, unix.EINTR) {
				continue
			}
			must(err)
			data := echo.at + 8
			if n == data+8 && packet[echo.protocolAt] == echo.protocol && packet[echo.at] == echo.reply &&
				bytes.HasPrefix(packet[echo.source:], vip.AsSlice()) {
				mac := from.(*unix.SockaddrLinklayer).Addr
				record(event{Kind: kindPong, Host: names[string(mac[:6])], Value: binary.BigEndian.Uint64(packet[data:])})
			}
		}
	}()
}

// vipAnswers returns when a host began to answer nearly all pings for more than a lease, without a break of more than a
// second. Pings are numbered, so the unanswered ones need no events.
func vipAnswers(_ []string, calm history) (time.Duration, error) {
	pongs, first := calm.of(kindPong), 0
	for i, e := range pongs {
		if i > 0 && (e.Host != pongs[i-1].Host || e.At-pongs[i-1].At > time.Second) {
			first = i
		}
		for ; e.At-pongs[first].At > vipLease(); first++ {
			sent := int(e.Value) - int(pongs[first].Value)
			if percent(sent-(i-first), sent) <= maxFailed {
				return pongs[first].At, nil
			}
		}
	}
	return 0, errors.New("no host answered at the virtual IP for a whole lease")
}

func checkOneAnswers(h history, f *findings) {
	answered, moves := map[uint64]string{}, -1
	var last, overlap event
	for _, e := range h.of(kindPong) {
		if other := answered[e.Value]; other != "" && other != e.Host {
			if overlap.Kind == "" || e.At-overlap.At > time.Second {
				f.violation("at %.1fs both %s and %s answered at the virtual IP", (e.At - h[0].At).Seconds(), other, e.Host)
			}
			overlap = e
		} else if e.Host != last.Host {
			last, moves = e, moves+1
		}
		answered[e.Value] = e.Host
	}
	f.note("%d pings answered, %d moves", len(answered), max(moves, 0))
}
