package httpapi

import (
	"strings"
	"time"

	gometrics "github.com/hashicorp/go-metrics"
	gometricsprom "github.com/hashicorp/go-metrics/prometheus"
	"github.com/prometheus/client_golang/prometheus"

	"heartbeat/gossip/internal/base/probewait"
)

// memberlist's names for counters lack _total, and two of its timers are in camel case. Each is exported under a name
// that follows Prometheus's conventions, and under its own, which is deprecated.
var (
	memberlistCounters = map[string]string{
		"memberlist_degraded_probe":   "Probes that were slowed down because this node's health score was poor.",
		"memberlist_degraded_timeout": "Suspicions that timed out without enough confirmations.",
		"memberlist_msg_alive":        "Alive messages that memberlist applied.",
		"memberlist_msg_dead":         "Dead messages that memberlist applied.",
		"memberlist_msg_suspect":      "Suspect messages that memberlist applied.",
		"memberlist_tcp_accept":       "TCP connections that memberlist accepted.",
		"memberlist_tcp_connect":      "TCP connections that memberlist opened to exchange state.",
		"memberlist_tcp_sent":         "Bytes that memberlist sent over TCP.",
		"memberlist_udp_received":     "Always 0 on heartbeat's transport; use heartbeat_transport_bytes_total.",
		"memberlist_udp_sent":         "Bytes that memberlist sent over UDP.",
	}
	memberlistTimers = map[string]struct{ name, help string }{
		"memberlist_probeNode":    {"memberlist_probe_node_seconds", "Duration of a probe of one member."},
		"memberlist_pushPullNode": {"memberlist_push_pull_node_seconds", "Duration of a state exchange with one member."},
	}
)

type memberlistSink struct {
	*gometricsprom.PrometheusSink
	probeWait func() time.Duration
}

func newMemberlistSink(reg prometheus.Registerer) (memberlistSink, error) {
	// Nothing expires: memberlist sets a gauge when it changes, which may be long ago. The labels are few and fixed.
	opts := gometricsprom.PrometheusOpts{Registerer: reg, Name: "memberlist_sink"}
	for old, help := range memberlistCounters {
		opts.CounterDefinitions = append(opts.CounterDefinitions,
			gometricsprom.CounterDefinition{Name: []string{old + "_total"}, Help: help},
			gometricsprom.CounterDefinition{Name: []string{old}, Help: "Deprecated: use " + old + "_total."})
	}
	for old, timer := range memberlistTimers {
		opts.SummaryDefinitions = append(opts.SummaryDefinitions,
			gometricsprom.SummaryDefinition{Name: []string{timer.name}, Help: timer.help},
			gometricsprom.SummaryDefinition{Name: []string{old}, Help: "Deprecated: in milliseconds; use " + timer.name + "."})
	}
	sink, err := gometricsprom.NewPrometheusSinkFrom(opts)
	return memberlistSink{sink, probewait.Take}, err
}

func (s memberlistSink) IncrCounterWithLabels(key []string, n float32, labels []gometrics.Label) {
	s.PrometheusSink.IncrCounterWithLabels(key, n, labels)
	if name := strings.Join(key, "_"); memberlistCounters[name] != "" {
		s.PrometheusSink.IncrCounterWithLabels([]string{name + "_total"}, n, labels)
	}
}

func (s memberlistSink) AddSampleWithLabels(key []string, milliseconds float32, labels []gometrics.Label) {
	name := strings.Join(key, "_")
	if name == "memberlist_probeNode" {
		milliseconds = max(0, milliseconds-float32(1000*s.probeWait().Seconds()))
	}
	s.PrometheusSink.AddSampleWithLabels(key, milliseconds, labels)
	if timer, ok := memberlistTimers[name]; ok {
		s.PrometheusSink.AddSampleWithLabels([]string{timer.name}, milliseconds/1000, labels)
	}
}
