//go:build linux

package main

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strconv"
	"strings"

	"github.com/vishvananda/netns"

	"heartbeat/scripts/internal/rig"
)

const (
	zones      = 3
	maxHosts   = 250 // whose addresses differ only in the last byte
	gossipPort = 7946
)

// host is a network namespace. Its name is also that of its agent and of its port on the bridge.
type host struct {
	*rig.Host

	name string
	ip   netip.Addr
	zone int
}

func (h *host) mac() net.HardwareAddr { return append(net.HardwareAddr{2, 0}, h.ip.AsSlice()...) }

func (h *host) gossip() netip.AddrPort { return netip.AddrPortFrom(h.ip, gossipPort) }

// plug creates the namespace, connects it to a bridge, and runs further commands of ip(8) in it. IPv6 stays off, so that
// its packets are not counted.
func (h *host) plug(bridge string, prefixBits int, commands ...string) error {
	err := ip("netns add "+h.name,
		fmt.Sprintf("link add %s type veth peer name eth0 netns %[1]s", h.name),
		fmt.Sprintf("link set %s addrgenmode none", h.name),
		fmt.Sprintf("link set %s master %s up", h.name, bridge))
	if err != nil {
		return err
	}
	namespace, err := netns.GetFromName(h.name)
	if err != nil {
		return err
	}
	defer namespace.Close()
	h.Host, err = rig.NewHost(int(namespace))
	if err != nil {
		return err
	}
	commands = append([]string{
		"link set lo up",
		fmt.Sprintf("link set eth0 address %s addrgenmode none", h.mac()),
		fmt.Sprintf("address add %s/%d dev eth0", h.ip, prefixBits),
		"link set eth0 up",
	}, commands...)
	return h.Do(func() error { return ip(commands...) })
}

// buildZones spreads hosts over subnets between which the sandbox routes.
func buildZones(count int) ([]*host, error) {
	if err := os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0); err != nil {
		return nil, err
	}
	for zone := range zones {
		err := ip(fmt.Sprintf("link add zone%d address 02:00:00:00:00:0%[1]d up type bridge", zone),
			fmt.Sprintf("address add 10.77.%d.1/24 dev zone%[1]d", zone))
		if err != nil {
			return nil, err
		}
	}
	hosts := make([]*host, count)
	for i := range hosts {
		address := netip.AddrFrom4([4]byte{10, 77, byte(i % zones), byte(i/zones + 2)})
		hosts[i] = &host{name: fmt.Sprint("n", i), ip: address, zone: i % zones}
	}
	for _, h := range hosts {
		commands := []string{fmt.Sprintf("route add default via 10.77.%d.1", h.zone)}
		for _, peer := range hosts { // all namespaces share one limit on learned ARP entries
			if peer != h && peer.zone == h.zone {
				commands = append(commands, fmt.Sprintf("neigh add %s lladdr %s dev eth0", peer.ip, peer.mac()))
			}
		}
		if err := h.plug(fmt.Sprint("zone", h.zone), 24, commands...); err != nil {
			return nil, err
		}
	}
	return hosts, nil
}

// cutZones drops all traffic between the given pairs of zones, and ends earlier cuts.
func cutZones(pairs [][2]int) error {
	rules := []string{"flush ruleset", "table ip overload {", "chain cuts {", "type filter hook forward priority 0"}
	for _, pair := range pairs {
		const drop = "ip saddr 10.77.%d.0/24 ip daddr 10.77.%d.0/24 drop"
		rules = append(rules, fmt.Sprintf(drop, pair[0], pair[1]), fmt.Sprintf(drop, pair[1], pair[0]))
	}
	return feed(append(rules, "}", "}"), "nft", "-f", "-")
}

// blockUDP lets only TCP pass between the zones, until the next call of cutZones.
func blockUDP() error {
	var rules []string
	for zone := range zones {
		const drop = "add rule ip overload cuts ip saddr 10.77.%[1]d.0/24 ip daddr != 10.77.%[1]d.0/24 ip protocol udp drop"
		rules = append(rules, fmt.Sprintf(drop, zone))
	}
	return feed(rules, "nft", "-f", "-")
}

func ip(commands ...string) error { return feed(commands, "ip", "-batch", "-") }

func feed(lines []string, program string, args ...string) error {
	cmd := exec.Command(program, args...)
	cmd.Stdin = strings.NewReader(strings.Join(lines, "\n") + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w\n%s", cmd, err, out)
	}
	return nil
}

// traffic is what the kernel has counted, including headers, TCP and ARP.
type traffic struct{ packets, bytes float64 }

// sentByHost returns what each bridge port has received from its host.
func sentByHost() (map[string]traffic, error) {
	text, err := os.ReadFile("/proc/thread-self/net/dev") // the main thread may belong to a host
	if err != nil {
		return nil, err
	}
	sent := map[string]traffic{}
	for line := range strings.Lines(string(text)) {
		if name, counters, ok := strings.Cut(line, ":"); ok {
			fields := strings.Fields(counters)
			bytes, _ := strconv.ParseFloat(fields[0], 64) // the kernel writes only numbers here
			packets, _ := strconv.ParseFloat(fields[1], 64)
			sent[strings.TrimSpace(name)] = traffic{packets, bytes}
		}
	}
	return sent, nil
}
