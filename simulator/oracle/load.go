package oracle

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"heartbeat/simulator/scenario"
)

// Load is what nodes sent and received.
type Load struct {
	// Samples is the number of traffic samples. If it is 0, the other load fields are meaningless.
	Samples int `json:"samples"`
	// NodeSeconds is the total running time of all nodes between time 0 and the end of the run.
	NodeSeconds Number `json:"node_seconds"`
	// UDP and TCP are the mean rates: all traffic divided by NodeSeconds.
	UDP Rates `json:"udp"`
	TCP Rates `json:"tcp"`
	// PeakOut and PeakIn are computed from individual samples. Each value is one node's byte rate in one sample, UDP
	// and TCP combined.
	PeakOut Peak `json:"peak_out"`
	PeakIn  Peak `json:"peak_in"`
	// BusiestSecond is the number of packets sent in the cluster's busiest second, per running node. Real engines count
	// only UDP, here and in the following fields.
	BusiestSecond Number `json:"busiest_second,omitempty"`
	// BusiestNodeSecond is the most packets that any one node sent in one second.
	BusiestNodeSecond Number `json:"busiest_node_second,omitempty"`
	// IdlePackets is the packet rate per node before the first step. It is absent if that step comes before 5 s.
	IdlePackets Number `json:"idle_packets,omitempty"`
	// FinalPackets is the packet rate per node in the last 5 s of the run.
	FinalPackets Number `json:"final_packets,omitempty"`
	// Sockets is the most TCP sockets that any one node held at once, including dials in progress. Only the virtual
	// engine measures it.
	Sockets int `json:"sockets,omitempty"`
}

// TypeRate is the traffic of one message type.
type TypeRate struct {
	Type     string `json:"type"`
	BytesOut Number `json:"bytes_out"`
}

// Rates are per node and second.
type Rates struct {
	PacketsOut Number `json:"packets_out"`
	PacketsIn  Number `json:"packets_in"`
	BytesOut   Number `json:"bytes_out"`
	BytesIn    Number `json:"bytes_in"`
}

// WireBytes returns the bytes sent including IPv4, UDP and TCP headers. TCP's pure acknowledgements are not counted.
func WireBytes(udp, tcp Rates) Number {
	const udpHeaders, tcpHeaders = 20 + 8, 20 + 32 // with TCP timestamps, as Linux sends
	return udp.BytesOut + udpHeaders*udp.PacketsOut + tcp.BytesOut + tcpHeaders*tcp.PacketsOut
}

// Peak is the upper end of a distribution, in bytes a second.
type Peak struct {
	// P99 is the 99th percentile, to within half a percent.
	P99 Number `json:"p99"`
	Max Number `json:"max"`
}

// loads adds samples up.
type loads struct {
	samples  int
	until    []time.Duration // of each node, the end of its last sample
	udp, tcp Traffic
	out, in  histogram
	bursts   bursts
}

// Load takes one sample. It returns an error, and takes nothing, when the sample does not fit the plan or those
// before it.
func (j *Judge) Load(s LoadSample) error {
	l := &j.loads
	switch {
	case s.Node < 0 || s.Node >= len(j.nodes):
		return fmt.Errorf("record a load sample: there is no node %d among %d", s.Node, len(j.nodes))
	case s.From < 0 || s.To <= s.From:
		return fmt.Errorf("record a load sample of %s: it lasts from %s to %s", j.name(s.Node), s.From, s.To)
	case s.From < l.until[s.Node]:
		return fmt.Errorf("record a load sample of %s: it begins at %s, but the previous one ends at %s", j.name(s.Node), s.From, l.until[s.Node])
	}
	l.until[s.Node] = s.To
	l.add(s)
	return nil
}

// JoinLoad takes all samples of the time in which the cluster formed. Their times count from the first start.
func (j *Judge) JoinLoad(samples []LoadSample) {
	if len(samples) == 0 {
		return
	}
	var l loads
	joining := &scenario.Plan{Nodes: j.plan.Nodes}
	for _, s := range samples {
		l.add(s)
		joining.End = max(joining.End, s.To)
	}
	j.result.JoinLoad = new(l.result(joining, joining.End*time.Duration(len(joining.Nodes))))
}

func (l *loads) add(s LoadSample) {
	l.samples++
	l.bursts.add(s)
	l.udp.add(s.UDP)
	l.tcp.add(s.TCP)
	length := (s.To - s.From).Seconds()
	l.out.add(float64(s.UDP.BytesOut+s.TCP.BytesOut) / length)
	l.in.add(float64(s.UDP.BytesIn+s.TCP.BytesIn) / length)
}

func (t *Traffic) add(more Traffic) {
	t.PacketsOut += more.PacketsOut
	t.PacketsIn += more.PacketsIn
	t.BytesOut += more.BytesOut
	t.BytesIn += more.BytesIn
}

// result divides by the time that nodes ran.
func (l *loads) result(plan *scenario.Plan, ran time.Duration) Load {
	load := Load{
		Samples: l.samples, NodeSeconds: seconds(ran),
		UDP: l.udp.rates(ran), TCP: l.tcp.rates(ran),
		PeakOut: l.out.peak(), PeakIn: l.in.peak(),
	}
	l.bursts.report(&load, plan)
	return load
}

func (t Traffic) rates(ran time.Duration) Rates {
	if ran <= 0 {
		return Rates{}
	}
	rate := func(count uint64) Number { return Number(float64(count) / ran.Seconds()) }
	return Rates{PacketsOut: rate(t.PacketsOut), PacketsIn: rate(t.PacketsIn), BytesOut: rate(t.BytesOut), BytesIn: rate(t.BytesIn)}
}

// histogram counts values in classes that grow by 1 %, so a percentile is right to within half of that.
type histogram struct {
	classes []int // [0] is what is below 1
	count   int
	max     float64
}

var logStep = math.Log(1.01)

func (h *histogram) add(v float64) {
	class := 0
	if v >= 1 {
		class = 1 + int(math.Log(v)/logStep)
	}
	for len(h.classes) <= class {
		h.classes = append(h.classes, 0)
	}
	h.classes[class]++
	h.count++
	h.max = max(h.max, v)
}

func (h *histogram) peak() Peak {
	rank := int(math.Ceil(0.99*float64(h.count) - 1e-9))
	for class, count := range h.classes {
		if rank -= count; rank > 0 {
			continue
		}
		if class == 0 {
			return Peak{Max: Number(h.max)}
		}
		return Peak{P99: Number(min(h.max, math.Exp((float64(class)-0.5)*logStep))), Max: Number(h.max)}
	}
	return Peak{}
}

// SentByType notes the UDP bytes that all nodes sent during the run, by message type.
func (j *Judge) SentByType(bytes map[string]uint64) { j.sent = bytes }

func ratesByType(bytes map[string]uint64, ran time.Duration) (rates []TypeRate) {
	for _, name := range slices.Sorted(maps.Keys(bytes)) {
		if bytes[name] > 0 {
			rates = append(rates, TypeRate{name, Traffic{BytesOut: bytes[name]}.rates(ran).BytesOut})
		}
	}
	return rates
}
