package services

import (
	"net/netip"
	"testing"
	"time"

	"heartbeat/gossip/internal/services/service"
)

// A third of 900 hosts is unreachable, and the rest are in doubt only because of that.
func TestASampleSpeaksForALostZone(t *testing.T) {
	for result, wantDown := range map[service.Answer]int{service.Silent: 290, service.Accepts: 0} {
		var targets []service.Target
		for i := range 900 {
			ip := netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)})
			probe := service.Probe{Addr: netip.AddrPortFrom(ip, 80), Agent: netip.AddrPortFrom(ip, 7946)}
			targets = append(targets, service.Target{Probe: probe, Absent: i < 300, Ahead: i >= 300, Trusted: i >= 300})
		}
		var a asks
		a.keepOnly(targets, func(uint64) bool { return false })
		now := time.Now()
		round := func(result service.Answer, affordable bool) (probes, down int) {
			now = now.Add(time.Second)
			for _, due := range a.due(now, len(targets), func() bool { return affordable }) {
				if due.state.Ahead {
					t.Fatalf("%v is probed although its member is alive", due.state.Addr)
				}
				a.heard(due.live, result)
				probes++
			}
			for _, target := range targets {
				if a.answer(target).Down() {
					down++
				}
			}
			return probes, down
		}
		if probes, down := round(result, false); probes != 0 || down != 0 {
			t.Errorf("without a budget: %d probes, %d down", probes, down)
		}
		if probes, down := round(result, true); probes != pacedAtOnce || down < wantDown || wantDown == 0 && down > 0 {
			t.Errorf("answer %d: %d probes, %d down; want %d and %d", result, probes, down, pacedAtOnce, wantDown)
		}
		down := 0
		for range 45 {
			_, down = round(service.Accepts, true)
		}
		if down > 0 {
			t.Errorf("answer %d: %d instances that accept connections are still presumed down", result, down)
		}
	}
}
