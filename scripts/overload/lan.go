//go:build linux

package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/wire"
	"heartbeat/scripts/internal/rig"
)

// lan is one subnet with a few agents, this program, and a crowd of plain memberlist members. The crowd shares one host
// and only responds, which takes little CPU.
type lan struct {
	*cluster

	crowd  []*memberlist.Memberlist
	socket *net.UDPConn // of this program
}

const crowdHost = "crowd"

func crowdIP(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 78, 1, byte(i + 1)}) }

// withLAN calls f when the cluster has formed and settled.
func withLAN(ctx context.Context, label string, agents, crowd int, f func(*lan) error) error {
	err := ip("link add lan address 02:00:00:00:01:00 up type bridge", "address add 10.78.0.254/16 dev lan")
	if err != nil {
		return err
	}
	hosts := make([]*host, agents)
	for i := range hosts {
		hosts[i] = &host{name: fmt.Sprint("agent", i), ip: netip.AddrFrom4([4]byte{10, 78, 0, byte(i + 1)})}
		if err := hosts[i].plug("lan", 16); err != nil {
			return err
		}
	}
	socket, err := net.ListenUDP("udp4", nil)
	if err != nil {
		return err
	}
	defer socket.Close()
	c, err := startCluster(ctx, label, heartbeat(*program), hosts)
	defer c.close()
	if err != nil {
		return err
	}
	if err := c.awaitMembers(ctx, agents); err != nil {
		return err
	}
	l := &lan{cluster: c, socket: socket}
	defer l.stopCrowd()
	if err := l.startCrowd(ctx, crowd); err != nil {
		return err
	}
	if err := c.awaitMembers(ctx, agents+crowd); err != nil {
		return err
	}
	if err := rig.Sleep(ctx, *settle); err != nil {
		return err
	}
	return f(l)
}

func (l *lan) startCrowd(ctx context.Context, size int) error {
	var addresses []string
	for i := 1; i < size; i++ {
		addresses = append(addresses, fmt.Sprintf("address add %s/16 dev eth0", crowdIP(i)))
	}
	h := &host{name: crowdHost, ip: crowdIP(0)}
	if err := h.plug("lan", 16, addresses...); err != nil {
		return err
	}
	return h.Do(func() error {
		for i := range size {
			cfg := memberlist.DefaultLANConfig()
			cfg.Name, cfg.BindAddr, cfg.SecretKey = fmt.Sprint("member", i), crowdIP(i).String(), key
			cfg.GossipNodes, cfg.PushPullInterval, cfg.ProbeInterval = 0, 0, time.Hour
			cfg.LogOutput, cfg.EnableCompression = io.Discard, false
			member, err := memberlist.Create(cfg)
			if err != nil {
				return err
			}
			l.crowd = append(l.crowd, member)
			if err := join(ctx, member, l.agents[0]); err != nil {
				return err
			}
		}
		for _, a := range l.agents[1:] { // the crowd does not gossip, so its last member brings the list to the others
			if err := join(ctx, l.crowd[size-1], a); err != nil {
				return err
			}
		}
		return nil
	})
}

func join(ctx context.Context, member *memberlist.Memberlist, seed *agent) error {
	if err := rig.Sleep(ctx, 30*time.Millisecond); err != nil {
		return err
	}
	return rig.Await(ctx, time.Minute, func() error {
		_, err := member.Join([]string{seed.gossip().String()})
		return err
	})
}

func (l *lan) stopCrowd() {
	for _, member := range l.crowd {
		_ = member.Shutdown() // it never fails
	}
}

// send sends a memberlist message to an agent.
func (l *lan) send(to *agent, message []byte) error {
	packet, err := wire.Wrap(message, "", key)
	if err == nil {
		_, err = l.socket.WriteToUDPAddrPort(packet, to.gossip())
	}
	return err
}
