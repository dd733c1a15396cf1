// Package upstream runs hashicorp/memberlist by itself, as the baseline of comparisons in virtual time. No code of
// heartbeat is between memberlist and the network: a Node only listens to memberlist's callbacks and log, and reads
// copies of the packets that it has sent. The same harness runs heartbeat's replacement for memberlist.
package upstream

import (
	"github.com/hashicorp/memberlist"

	"heartbeat/gossip"
)

// settings copies each heartbeat setting that memberlist has too.
var settings = map[string]func(*memberlist.Config, *gossip.Config){
	"cluster.name":               func(m *memberlist.Config, c *gossip.Config) { m.Label = c.Cluster },
	"network.stream_timeout":     func(m *memberlist.Config, c *gossip.Config) { m.TCPTimeout = c.StreamTimeout },
	"probe.interval":             func(m *memberlist.Config, c *gossip.Config) { m.ProbeInterval = c.ProbeInterval },
	"probe.timeout":              func(m *memberlist.Config, c *gossip.Config) { m.ProbeTimeout = c.ProbeTimeout },
	"probe.indirect":             func(m *memberlist.Config, c *gossip.Config) { m.IndirectChecks = c.IndirectProbes },
	"probe.disable_tcp":          func(m *memberlist.Config, c *gossip.Config) { m.DisableTcpPings = c.DisableTCPProbes },
	"probe.awareness_max":        func(m *memberlist.Config, c *gossip.Config) { m.AwarenessMaxMultiplier = c.AwarenessMax },
	"suspicion.mult":             func(m *memberlist.Config, c *gossip.Config) { m.SuspicionMult = c.SuspicionMult },
	"suspicion.max_timeout_mult": func(m *memberlist.Config, c *gossip.Config) { m.SuspicionMaxTimeoutMult = c.SuspicionMaxTimeoutMult },
	"gossip.interval":            func(m *memberlist.Config, c *gossip.Config) { m.GossipInterval = c.GossipInterval },
	"gossip.nodes":               func(m *memberlist.Config, c *gossip.Config) { m.GossipNodes = c.GossipNodes },
	"gossip.to_the_dead":         func(m *memberlist.Config, c *gossip.Config) { m.GossipToTheDeadTime = c.GossipToTheDead },
	"gossip.retransmit_mult":     func(m *memberlist.Config, c *gossip.Config) { m.RetransmitMult = c.RetransmitMult },
	"gossip.packet_size":         func(m *memberlist.Config, c *gossip.Config) { m.UDPBufferSize = c.PacketSize },
	"gossip.compression":         func(m *memberlist.Config, c *gossip.Config) { m.EnableCompression = c.Compression },
	"gossip.queue_depth":         func(m *memberlist.Config, c *gossip.Config) { m.HandoffQueueDepth = c.QueueDepth },
	"sync.interval":              func(m *memberlist.Config, c *gossip.Config) { m.PushPullInterval = c.SyncInterval },
	"members.reclaim_after":      func(m *memberlist.Config, c *gossip.Config) { m.DeadNodeReclaimTime = c.ReclaimAfter },
}

// Config is what all nodes of a run share.
type Config struct {
	// Replacement runs heartbeat/gossip/memberlist in place of upstream.
	Replacement bool

	base memberlist.Config
}

// Configure returns memberlist's own defaults for c's profile, with c's values for the changed settings that memberlist
// has too. A nil key means no encryption.
func Configure(c gossip.Config, changed map[string]string, key []byte) Config {
	m := memberlist.DefaultLANConfig()
	switch c.Profile {
	case "wan":
		m = memberlist.DefaultWANConfig()
	case "local":
		m = memberlist.DefaultLocalConfig()
	}
	for name := range changed {
		if apply := settings[name]; apply != nil {
			apply(m, &c)
		}
	}
	m.SecretKey = key
	return Config{base: *m}
}
