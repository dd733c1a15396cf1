package e2e

import (
	"path/filepath"
	"testing"

	"heartbeat/simulator/testtier"
)

// named is a host whose agent advertises the name "me", and changes between releases with one data directory.
type named struct {
	island
	records []string
}

// binary returns a program that runs a release on the host.
func (h named) binary(release string) string {
	h.program = h.wrap(release)
	return h.withHosts(h.records...).program
}

// start returns once the agent is a member at that address. n1 is at the seed.
func (h named) start(release, seed, address string, settings ...string) *agent {
	h.t.Helper()
	a := h.prepare("n2", append(settings, "CLUSTER_SEEDS="+seed, "NETWORK_ADVERTISE=me")...)
	a.binary = h.binary(release)
	a.start()
	eventually(h.t, a.sees(2, 0, 0))
	eventually(h.t, a.says(0, "info", address))
	return a
}

// staysAt restarts the agent with each of the releases in turn.
func (h named) staysAt(a *agent, address string, releases ...string) {
	h.t.Helper()
	for _, release := range releases {
		a.binary = h.binary(release)
		a.restartWith()
		eventually(h.t, a.sees(2, 0, 0))
		eventually(h.t, a.says(0, "health --ready"))
		atOnce(h.t, a.says(0, "info", address))
		if aside, _ := filepath.Glob(a.home + "/*.corrupt-*"); aside != nil {
			h.t.Errorf("%s could not read %v", release, aside)
		}
	}
}

func TestNamedMemberKeepsItsAddressAcrossReleases(t *testing.T) {
	testtier.System(t)
	_, old := buildCommit(t, lastWithWideNames)
	t.Parallel()
	t.Run("on IPv6", func(t *testing.T) {
		l := newLAN(t)
		l.host("fd00:9::1/64").launch("n1")
		h := named{l.host("10.9.0.2/24", "fd00:9::2/64"), []string{"10.9.0.2 me", "fd00:9::2 me"}}
		n2 := h.start(old, "fd00:9::1", "[fd00:9::2]:7946")
		h.staysAt(n2, "[fd00:9::2]:7946", program, program, old, program)
	})
	t.Run("on IPv4", func(t *testing.T) {
		l := newLAN(t)
		l.host("10.9.0.1/24").launch("n1")
		h := named{l.host("10.9.0.2/24", "fd00:9::2/64"), []string{"10.9.0.2 me", "fd00:9::2 me"}}
		n2 := h.start(old, "10.9.0.1", "10.9.0.2:7946")
		h.staysAt(n2, "10.9.0.2:7946", program)
		atOnce(t, l.host("fd00:9::3/64").launch("n3").says(1, "join fd00:9::2", "nothing listens there"))
		h.staysAt(n2, "10.9.0.2:7946", old)
	})
	t.Run("without the lowest address", func(t *testing.T) {
		l := newLAN(t)
		l.host("10.9.0.1/24").launch("n1")
		h2, _ := l.twoNetworks()
		h := named{h2, []string{"10.8.0.2 me", "10.9.0.2 me"}}
		n2 := h.start(old, "10.9.0.1", "10.9.0.2:7946")
		h.staysAt(n2, "10.9.0.2:7946", program, old)
		h.do("ip", "address", "flush", "dev", "eth1")
		h.staysAt(n2, "10.9.0.2:7946", program, program)
	})
}

// Release 0.10.0 always advertised the lowest address, and saved no other. Here, the default route has a higher one.
func TestNamedMemberKeepsItsAddressAcrossTheFirstReleaseWithNames(t *testing.T) {
	testtier.System(t)
	_, old := buildCommit(t, firstWithNames)
	l := newLAN(t)
	l.host("10.0.1.1/24").launch("n1")
	h := named{l.host("10.0.1.2/24").addUplink(), []string{"10.0.1.2 me", "10.0.2.15 me"}}
	n2 := h.start(old, "10.0.1.1", "10.0.1.2:17946", h.redirect())
	h.staysAt(n2, "10.0.1.2:17946", program, program, old, program)
}
