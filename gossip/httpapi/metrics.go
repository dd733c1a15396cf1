package httpapi

import (
	"fmt"
	"strings"
	"time"

	gometrics "github.com/hashicorp/go-metrics"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"heartbeat/gossip"
	"heartbeat/gossip/transport"
	"heartbeat/membership"
)

// ProcessMetrics registers the process-wide metrics: those of the Go runtime, the operating system and memberlist
// (memberlist_*). Call it once, before starting a node. With several nodes in one process, memberlist's metrics cover
// them all.
func ProcessMetrics(reg prometheus.Registerer) error {
	for _, c := range []prometheus.Collector{
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	} {
		if err := reg.Register(c); err != nil {
			return fmt.Errorf("cannot register the metrics of the process: %w", err)
		}
	}
	sink, err := newMemberlistSink(reg)
	if err != nil {
		return fmt.Errorf("cannot register memberlist's metrics: %w", err)
	}
	_, err = gometrics.NewGlobal(&gometrics.Config{
		TimerGranularity: time.Millisecond,
		FilterDefault:    true,
		// The engine reads this one from the wrong bytes of its message.
		BlockedPrefixes: []string{"memberlist.size.local"},
	}, sink)
	if err != nil {
		return fmt.Errorf("cannot set up memberlist's metrics: %w", err)
	}
	return nil
}

// apiMetrics are what the server counts itself.
type apiMetrics struct {
	requests *prometheus.CounterVec
	streams  *prometheus.GaugeVec
	cut      prometheus.Counter
	evicted  prometheus.Counter
}

func newAPIMetrics(reg prometheus.Registerer, s *Server) (*apiMetrics, error) {
	m := &apiMetrics{
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "heartbeat_api_requests_total", Help: "Requests to the API by route and status code.",
		}, []string{"route", "code"}),
		streams: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "heartbeat_api_streams", Help: "Connected subscribers by stream.",
		}, []string{"stream"}),
		cut: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "heartbeat_api_streams_cut_total", Help: "Subscribers that were disconnected because they were too slow.",
		}),
		evicted: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "heartbeat_api_connections_evicted_total", Help: "Idle or stalled connections closed to make room for new ones.",
		}),
	}
	for _, kind := range []string{"events", "logs"} {
		m.streams.WithLabelValues(kind) // shown as 0 from the beginning
	}
	for _, c := range []prometheus.Collector{m.requests, m.streams, m.cut, m.evicted, &nodeCollector{server: s}} {
		if err := reg.Register(c); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// nodeCollector reads the node's figures when they are asked for.
type nodeCollector struct{ server *Server }

func describe(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("heartbeat_"+name, help, labels, nil)
}

var (
	descBuild     = describe("build_info", "Always 1; the labels identify the build.", "version", "node", "cluster")
	descMembers   = describe("members", "Members in this node's view by state, itself included.", "state")
	descCondition = describe("condition", "1 for the condition that this node is in, 0 for the others.", "condition")
	descReady     = describe("ready", "1 when the node has joined its cluster.")
	descHealth    = describe("health_score", "The node's own health: 0 is best (Lifeguard's local health multiplier).")
	descEvents    = describe("events_total", "Changes of this node's view since its start.")
	descVersion   = describe("view_version", "Version of this node's view.")
	descPending   = describe("broadcasts_pending", "heartbeat messages waiting to be gossiped.")
	descIgnored   = describe("members_ignored_total", "Members rejected because the member table was full.")
	descInputs    = describe("inputs_dropped_total", "Accusations and refutations dropped because the queue was full.")

	descAccusations = describe("accusations_total", "Accusations seen, counted once per accuser, member and incarnation.")
	descRefutations = describe("refutations_total", "Refutations seen.")
	descTestimonies = describe("testimonies_total", "Testimonies against members by outcome: sent, received (new ones of others), rejected.", "outcome")
	descAbstentions = describe("abstentions_total", "Witness probes during which this node's control probes also failed.")
	descVerdicts    = describe("verdicts_total", "Members declared failed by a quorum of witnesses.")
	descOverturned  = describe("verdicts_overturned_total", "Verdicts that the member later refuted.")
	descHeldBack    = describe("failures_held_back_total", "Failures reported by memberlist that no quorum had confirmed.")
	descSpared      = describe("failures_spared_total", "Held-back failures that the member refuted before they were reported.")
	descProbations  = describe("probations_total", "Flapping or unreliable members put on probation.")
	descUnreliable  = describe("unreliable_total", "Members declared failed despite refuting, because they answered few pings.")
	descDetection   = describe("detection_seconds", "Time from the first accusation of a member until it was declared failed.")

	descHealAttempts = describe("heal_attempts_total", "Attempts to reconnect to failed members and seeds.")
	descHealReached  = describe("heal_reached_total", "Reconnection attempts that led to a state exchange.")
	descHeals        = describe("heals_total", "Reconnections after which members came back.")

	descComparisons = describe("digest_comparisons_total", "Comparisons of this node's digest with those of its peers, by outcome.", "outcome")
	descSyncs       = describe("digest_syncs_total", "State exchanges started by a digest mismatch or periodically, by outcome.", "outcome")
	descSyncBytes   = describe("digest_sync_bytes_total", "Bytes sent and received by these exchanges.")

	descPackets     = describe("transport_packets_total", "UDP packets by direction.", "direction")
	descStreams     = describe("transport_streams_total", "TCP streams by direction: accepted and dialed.", "direction")
	descBytes       = describe("transport_bytes_total", "Bytes of payload by protocol and direction.", "protocol", "direction")
	descPeerPackets = describe("transport_peer_packets_total", "UDP packets by class of peer and direction.", "peer", "direction")
	descPeerStreams = describe("transport_peer_streams_total", "TCP streams by class of peer and direction.", "peer", "direction")
	descPeerBytes   = describe("transport_peer_bytes_total", "Bytes of payload by class of peer, protocol and direction.", "peer", "protocol", "direction")
	descOpen        = describe("transport_streams_open", "Incoming TCP streams that are currently open.")
	descDrops       = describe("transport_drops_total", "Packets and streams that were not delivered, by reason.", "reason")
	descDirect      = describe("direct_packets_total", "Failure detector messages sent directly to a member in addition to gossip.")
	descGranted     = describe("budget_granted_packets_total", "Packets that the detector's budget allowed, by priority.", "class")
	descPostponed   = describe("budget_postponed_total", "Requests that the detector's budget delayed or refused, by priority.", "class")
	descSockets     = describe("budget_sockets", "TCP connections that probes hold or are opening.")
	descCongested   = describe("budget_congested", "1 while congestion lowers the detector's budget.")
	descMassFailure = describe("mass_failure", "1 while many suspects are handled as one event.")
	descUserAlone   = describe("user_packets_total", "Packets sent only for heartbeat messages, because memberlist's packets were full.")
	descSentBytes   = describe("gossip_sent_bytes_total", "Bytes of UDP payload sent, by message type.", "type")
	descVanished    = describe("members_vanished", "Failed members that are ephemeral, and so were expected to vanish.")
	descUnreachable = describe("members_unreachable", "Suspect members that neither the witnesses nor this node get an answer from.")
	descTapPackets  = describe("tap_packets_total", "Packets inspected by the failure detector, by outcome.", "outcome")
	descTapKinds    = describe("tap_messages_total", "Membership messages observed in packets, by kind.", "kind")
)

// Describe implements prometheus.Collector.
func (c *nodeCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		descBuild, descMembers, descCondition, descReady, descHealth, descEvents, descVersion, descPending, descIgnored, descInputs,
		descAccusations, descRefutations, descTestimonies, descAbstentions, descVerdicts, descOverturned, descHeldBack, descSpared, descProbations, descUnreliable, descDetection,
		descHealAttempts, descHealReached, descHeals,
		descComparisons, descSyncs, descSyncBytes,
		descPackets, descStreams, descBytes, descPeerPackets, descPeerStreams, descPeerBytes, descOpen, descDrops, descUserAlone, descDirect, descTapPackets, descTapKinds,
		descSentBytes, descUnreachable, descVanished,
	} {
		ch <- d
	}
	for _, capability := range c.server.capabilities() {
		for _, d := range capability.metrics {
			ch <- d
		}
	}
}

// scrape receives the samples for one request to /metrics.
type scrape struct {
	out   chan<- prometheus.Metric
	stats gossip.Stats
}

func (m *scrape) gauge(d *prometheus.Desc, v float64, labels ...string) {
	m.out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
}

func (m *scrape) count(d *prometheus.Desc, v uint64, labels ...string) {
	m.out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(v), labels...)
}

// Collect implements prometheus.Collector.
func (c *nodeCollector) Collect(ch chan<- prometheus.Metric) {
	m := &scrape{ch, c.server.cfg.Node.Stats()}
	for _, capability := range c.server.capabilities() {
		if capability.collect != nil {
			capability.collect(m)
		}
	}
	gauge, count, info, stats := m.gauge, m.count, c.server.cfg.Node.Info(), m.stats
	gauge(descBuild, 1, validText(c.server.cfg.Version), validText(info.Name), validText(info.Cluster))
	for _, state := range []membership.State{membership.Alive, membership.Suspect, membership.Failed, membership.Left} {
		gauge(descMembers, float64(info.Members[state]), state.String())
	}
	for _, condition := range []membership.Condition{membership.Connected, membership.Degraded, membership.Minority, membership.Isolated} {
		gauge(descCondition, oneIf(info.Condition == condition), condition.String())
	}
	ready, _ := c.server.ready(false)
	gauge(descReady, oneIf(ready))
	gauge(descHealth, float64(info.HealthScore))
	gauge(descVersion, float64(info.ViewVersion))
	gauge(descPending, float64(info.PendingBroadcasts))
	count(descEvents, stats.Events)
	count(descIgnored, stats.IgnoredMembers)
	count(descInputs, stats.DroppedInputs)
	count(descHealAttempts, stats.Heal.Attempts)
	count(descHealReached, stats.Heal.Reached)
	count(descHeals, stats.Heal.Heals)
	heard, verdicts := stats.Heard, stats.Verdicts
	count(descAccusations, heard.Accusations)
	count(descRefutations, heard.Refutations)
	count(descTestimonies, verdicts.Testimonies, "sent")
	count(descTestimonies, heard.TestimoniesHeard, "received")
	count(descTestimonies, heard.TestimoniesRefused, "rejected")
	count(descAbstentions, verdicts.Abstentions)
	count(descVerdicts, verdicts.Verdicts)
	count(descOverturned, verdicts.Overturned)
	count(descHeldBack, verdicts.HeldBack)
	count(descSpared, verdicts.Spared)
	count(descProbations, verdicts.Probations)
	count(descUnreliable, verdicts.Unreliable)
	ch <- detectionTimes(heard)
	for kind, bytes := range stats.SentBytes {
		count(descSentBytes, bytes, kind)
	}
	gauge(descUnreachable, float64(info.Unreachable))
	gauge(descVanished, float64(info.Vanished))
	count(descUserAlone, stats.UserPackets)
	count(descDirect, stats.DirectPackets)
	for class, packets := range stats.Budget.Granted {
		count(descGranted, packets, class)
		count(descPostponed, stats.Budget.Postponed[class], class)
	}
	gauge(descSockets, float64(stats.Budget.Sockets))
	gauge(descCongested, oneIf(stats.Budget.Congested))
	gauge(descMassFailure, oneIf(stats.Budget.MassFailure))
	digest := stats.Digest
	count(descComparisons, digest.Comparisons-digest.Mismatches, "same")
	count(descComparisons, digest.Mismatches, "different")
	count(descSyncs, digest.Syncs-digest.SyncsFailed, "done")
	count(descSyncs, digest.SyncsFailed, "failed")
	count(descSyncBytes, digest.SyncBytes)
	tr := stats.Transport
	count(descPackets, tr.PacketsIn, "in")
	count(descPackets, tr.PacketsOut, "out")
	count(descStreams, tr.StreamsIn, "in")
	count(descStreams, tr.StreamsOut, "out")
	count(descBytes, tr.PacketBytesIn, "udp", "in")
	count(descBytes, tr.PacketBytesOut, "udp", "out")
	count(descBytes, tr.StreamBytesIn, "tcp", "in")
	count(descBytes, tr.StreamBytesOut, "tcp", "out")
	for i, by := range tr.Peers {
		peer := transport.Peer(i).String()
		count(descPeerPackets, by.PacketsIn, peer, "in")
		count(descPeerPackets, by.PacketsOut, peer, "out")
		count(descPeerStreams, by.StreamsIn, peer, "in")
		count(descPeerStreams, by.StreamsOut, peer, "out")
		count(descPeerBytes, by.PacketBytesIn, peer, "udp", "in")
		count(descPeerBytes, by.PacketBytesOut, peer, "udp", "out")
		count(descPeerBytes, by.StreamBytesIn, peer, "tcp", "in")
		count(descPeerBytes, by.StreamBytesOut, peer, "tcp", "out")
	}
	gauge(descOpen, float64(tr.StreamsOpen))
	for i, n := range tr.Drops {
		count(descDrops, n, strings.ReplaceAll(transport.Drop(i).String(), " ", "_"))
	}
	count(descTapPackets, stats.Tap.Packets-stats.Tap.Unreadable, "read")
	count(descTapPackets, stats.Tap.Unreadable, "unreadable")
	for kind, n := range stats.Tap.Messages {
		count(descTapKinds, n, kind.String())
	}
}

// detectionTimes is the histogram of how long failures took to be seen.
func detectionTimes(heard membership.Counts) prometheus.Metric {
	upTo, n := make(map[float64]uint64), uint64(0)
	for i, bound := range membership.DetectionBounds() {
		n += heard.Detection[i]
		upTo[bound.Seconds()] = n
	}
	n += heard.Detection[len(heard.Detection)-1]
	return prometheus.MustNewConstHistogram(descDetection, n, heard.DetectionSum.Seconds(), upTo)
}

// validText makes text fit for a label: others make the collector panic.
func validText(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }

func oneIf(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
