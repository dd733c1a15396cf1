package kernelfault

import (
	"errors"
	"fmt"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// chainCount has one rule, a counter. Every change rewrites the rules of the faults, so they cannot hold the count.
const chainCount = "count"

func (b *batch) addCounter(f family) {
	b.addChain(f, chainCount, nil)
	b.addRule(f, chainCount, "create the counter", &expr.Counter{})
}

// addCounting adds the rules that count a fault's packets. They must precede those of its effects.
func (b *batch) addCounting(s *standing) {
	const step = "count packets"
	switch {
	case s.Effect.rejectsFirst(): // addRejection counts, because it knows which packets pass
	case s.Effect.OnlyDuplicates():
		// A copy passes this hook too. It has no socket, so loading the socket's owner ends the rule.
		original := []expr.Any{&expr.Meta{Key: expr.MetaKeySKUID, Register: regDraw}, jump(chainCount)}
		sent := slices.Concat(matchProtocol(unix.IPPROTO_UDP), matchAddress(s.family(), s.set, false))
		b.addFaultRule(s, chainOut, step, slices.Concat(sent, original)...)
	default:
		b.addReceiving(s, step, []expr.Any{jump(chainCount)})
	}
}

// rejectsFirst reports whether rejection is the first effect that a packet meets.
func (e Effect) rejectsFirst() bool {
	drops := e.Cut || e.Loss > 0
	return (e.Reject || e.Reset) && !drops
}

// Packets returns how many packets have met the table's faults, including those that have ended. A packet counts once
// for each fault that selects it, even if a loss spares it. A fault that only duplicates counts the packets that the
// namespace sends; any other counts those that it receives. Packets needs Config.Count.
func (t *Table) Packets() (packets uint64, err error) {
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
		rules, err := c.GetRules(table, &nftables.Chain{Name: chainCount})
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
