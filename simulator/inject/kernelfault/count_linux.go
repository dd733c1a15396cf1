package kernelfault

import (
	"errors"
	"fmt"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

const (
	// chainCountIn and chainCountOut select the received and the sent packets that are counted.
	chainCountIn  = "count-in"
	chainCountOut = "count-out"

	// These chains have one rule, a counter. Every change rewrites the rules of the faults, so they cannot hold the count.
	counterInbound  = "inbound-faults"
	counterOutbound = "outbound-faults"
)

func (b *batch) addCounters(f family) {
	for _, chain := range []string{counterInbound, counterOutbound} {
		b.addChain(f, chain)
		b.addRule(f, chain, "create the counter", &expr.Counter{})
	}
}

// skipMulticastReports leaves IGMP and MLD uncounted. An idle kernel sends them, so they show no use of a link.
func (b *batch) skipMulticastReports(f family) {
	const step = "skip multicast reports"
	if f == v4 {
		b.addRule(f, chainCountIn, step, append(matchProtocol(unix.IPPROTO_IGMP), &expr.Verdict{Kind: expr.VerdictAccept})...)
		return
	}
	const query, done, reportV2 = 130, 132, 143
	b.addRule(f, chainCountIn, step, acceptICMP(unix.IPPROTO_ICMPV6, query, done)...)
	b.addRule(f, chainCountIn, step, acceptICMP(unix.IPPROTO_ICMPV6, reportV2, reportV2)...)
}

// addCounting adds the rules that count a fault's packets.
func (b *batch) addCounting(s *standing) {
	const step = "count packets"
	counter := counterInbound
	if s.Outbound {
		counter = counterOutbound
	}
	chain, only := chainCountIn, []expr.Any(nil)
	switch sent := s.Outbound != s.Effect.OnlyDuplicates(); {
	case sent:
		chain, only = chainCountOut, matchOriginal()
	case s.Outbound, s.CountUnicast:
		only = matchUnicastArrival()
	}
	count := append(only, jump(counter))
	switch {
	case s.Effect.OnlyDuplicates():
		b.addFaultRule(s, chain, UDP, step, count...)
	case s.Effect.rejectsFirst():
		b.addRejectable(s, chain, step, func(Protocol) []expr.Any { return count })
	default:
		b.addFaultRules(s, chain, step, count...)
	}
}

// rejectsFirst reports whether rejection is the first effect that a packet meets.
func (e Effect) rejectsFirst() bool {
	drops := e.Cut || e.Loss > 0
	return e.rejects() && !drops
}

// Packets returns how many packets have met the table's faults, except for the outbound ones, and including those that
// have ended. A packet counts once for each fault that selects it, even if a loss spares it or another fault drops it.
// A fault that only duplicates counts the originals. Packets needs Config.Count.
func (t *Table) Packets() (uint64, error) { return t.readCounter(counterInbound) }

// OutboundPackets is like Packets, for the faults with Fault.Outbound.
func (t *Table) OutboundPackets() (uint64, error) { return t.readCounter(counterOutbound) }

func (t *Table) readCounter(chain string) (packets uint64, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.gone != nil {
		return 0, t.gone
	}
	if !t.counts {
		return 0, errors.New("the table has no counter")
	}
	c, err := nftables.New(nftables.WithNetNSFd(entered(t.ns)))
	if err != nil {
		return 0, fmt.Errorf("open netlink: %w", err)
	}
	for _, f := range t.families() {
		table := &nftables.Table{Name: t.name, Family: nftables.TableFamily(f)}
		rules, err := c.GetRules(table, &nftables.Chain{Name: chain})
		if err != nil {
			return 0, fmt.Errorf("read the counter of %s: %w", t.name, err)
		}
		counter := counterOf(rules)
		if counter == nil {
			return 0, fmt.Errorf("the counter of %s was removed by another process", t.name)
		}
		packets += counter.Packets
	}
	return packets, nil
}

func counterOf(rules []*nftables.Rule) (counter *expr.Counter) {
	if len(rules) > 0 && len(rules[0].Exprs) > 0 {
		counter, _ = rules[0].Exprs[0].(*expr.Counter)
	}
	return counter
}
