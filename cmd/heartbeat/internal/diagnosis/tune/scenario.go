package tune

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// The scenario has at most this many nodes, and replays at most this many absences of each kind.
const (
	maxNodes  = 20
	maxReplay = 3
)

// Scenario returns a simulator scenario with the measured network and the longest absences, followed by a power loss
// that shows what a longer timeout costs. settings are the observer's that differ from its profile.
func Scenario(in Input, profile string, settings map[string]string) string {
	nodes := min(max(in.Size, 2), maxNodes)
	settings = maps.Collect(maps.All(settings))
	if in.Size > nodes { // the default grows with the cluster
		settings["verdict.stall"] = in.stall().String()
	}
	var b strings.Builder
	fmt.Fprintf(&b, "# Written by heartbeat tune from %s of data. Absences that were far apart are replayed in a row.\n",
		span(in.observed()))
	fmt.Fprintf(&b, "version: 1\nname: measured\ndescription: The measured network and the longest absences, then a power loss.\n")
	fmt.Fprintf(&b, "cluster:\n  nodes: %d\n  profile: %s\n", nodes, profile)
	if delete(settings, "detector"); !in.Settings.Verdicts {
		b.WriteString("  detector: memberlist\n")
	}
	if len(settings) > 0 {
		b.WriteString("  settings:\n")
	}
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		fmt.Fprintf(&b, "    %s: %q\n", key, settings[key])
	}
	n := in.network()
	latency := (n.p50 / 2).Round(time.Microsecond)
	jitter := min(latency, max(0, n.p90-n.p50)/2).Round(time.Microsecond)
	if n.probes < minProbes {
		b.WriteString("# Too few probes to measure loss.\n")
		n.loss = 0
	}
	fmt.Fprintf(&b, "network: {latency: %gms, jitter: %gms, loss: %.2f%%}\nseeds: 1-20\ntimeline:\n", millis(latency), millis(jitter), 100*n.loss)

	var outages, pauses []time.Duration
	failures := in.failures()
	for _, f := range failures {
		switch f.cause {
		case silent:
			outages = append(outages, f.away.Round(100*time.Millisecond))
		case paused:
			pauses = append(pauses, f.away.Round(100*time.Millisecond))
		}
	}
	for _, p := range in.Pauses { // the harmless ones
		explained := slices.ContainsFunc(failures, func(f *failure) bool { return p.explains(f) })
		if !explained && p.For <= in.stall() {
			pauses = append(pauses, p.For.Round(100*time.Millisecond))
		}
	}
	// Each absence gets its own node where possible, because a member that was away gets a longer timeout next time.
	at, replayed := 10*time.Second, 0
	for kind, lengths := range [][]time.Duration{outages, pauses} {
		slices.Sort(lengths)
		lengths = slices.Compact(lengths)
		for _, d := range slices.Backward(lengths[max(0, len(lengths)-maxReplay):]) {
			fmt.Fprintf(&b, "  - {at: %v, for: %v, pause: {nodes: n%d, machine: %t}}\n", at, d, nodes-replayed%(nodes-1), kind == 0)
			at, replayed = (at + d + in.longestWait()).Round(time.Second), replayed+1
		}
	}
	fmt.Fprintf(&b, "  - {at: %v, kill: {nodes: n1, machine: true}}\nduration: %v\n", at, at+2*in.longestWait())
	b.WriteString("expect:\n  - {false_alarms: {max: 0}}\n")
	return b.String()
}

func millis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
