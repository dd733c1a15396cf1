package cli

import (
	"fmt"
	"time"

	"heartbeat/gossip"
	"heartbeat/simulator/engine/virtual"
	"heartbeat/simulator/scenario"
)

// distanceNote advises longer timeouts if a scenario's routine round trips are near probe.timeout or above it, as the
// agent's finding about slow links does. It is empty otherwise.
func distanceNote(sc *scenario.Scenario) string {
	cfg, err := virtual.NodeConfig(sc)
	if err != nil { // the run reports it
		return ""
	}
	var farthest time.Duration
	for _, zone := range sc.Zones {
		farthest = max(farthest, zone.Latency)
	}
	roundTrip := 2 * (sc.Network.Latency + farthest)
	if roundTrip <= cfg.ProbeTimeout*3/4 {
		return ""
	}
	remedy := "use profile: wan (--set profile=wan)"
	if cfg.ProbeTimeout >= gossip.WAN().ProbeTimeout {
		remedy = "raise probe.timeout"
	}
	return fmt.Sprintf("round trips take up to %v, and probe.timeout is %v, so routine probes may time out: %s",
		roundTrip, cfg.ProbeTimeout, remedy)
}
