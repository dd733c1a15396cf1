package scenario

import (
	"maps"
	"slices"
)

// Upstream is the value of cluster.detector that replaces heartbeat by hashicorp/memberlist alone. Only virtual time
// can run that. Such a cluster has no services, leads or sessions.
const Upstream = "upstream"

// Replacement is like Upstream, but runs heartbeat/gossip/memberlist, the drop-in replacement for memberlist.
const Replacement = "replacement"

// IsLibrary reports whether a detector is a memberlist package alone, without a heartbeat node around it.
func IsLibrary(detector string) bool { return detector == Upstream || detector == Replacement }

// DetectorOf returns the detector of the node with that index.
func (c *Cluster) DetectorOf(node int) string {
	if slices.Contains(c.Upstream.fixed(c.Nodes), node) {
		return Upstream
	}
	return c.Detector
}

// HasLibrary reports whether any node is a memberlist package alone.
func (c *Cluster) HasLibrary() bool { return IsLibrary(c.Detector) || !c.Upstream.IsZero() }

func (v *validator) upstream() {
	c := &v.s.Cluster
	v.named("cluster.upstream", c.Upstream)
	if !c.Upstream.IsZero() && (len(c.Services) > 0 || c.Leads.given() || c.Sessions.Each > 0) {
		v.report("cluster.upstream", "cannot be combined with services, leads or sessions: memberlist alone has none")
	}
}

// AgentSettings returns the settings of real agents, including the detector. For Upstream, they come as close to
// memberlist alone as an agent can.
func (c *Cluster) AgentSettings() map[string]string {
	settings := map[string]string{"detector": c.Detector}
	if IsLibrary(c.Detector) {
		settings = map[string]string{
			"detector": "memberlist", "heal.interval": "0", "sync.digest": "false", "gossip.compression": "true",
			"sync.interval": map[Profile]string{LAN: "30s", WAN: "60s", Local: "15s"}[c.Profile],
		}
	}
	maps.Copy(settings, c.Settings)
	return settings
}

// NeedsHeartbeat reports whether the expectation is about services, leads or sessions.
func (e *Expectation) NeedsHeartbeat() bool {
	return e.Misrouted != nil || e.Missing != nil || e.Holders != nil || e.Unheld != nil || e.Released != nil
}
