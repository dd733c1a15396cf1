package scenario

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"heartbeat/gossip/usertext"
	"heartbeat/gossip/usertext/words"
)

var validName = usertext.Pattern(`^[a-z0-9][a-z0-9-]{0,63}$`)

// Validate reports, as [Errors], everything that makes the scenario impossible to run. [Parse] has called it
// already; it is wanted again after [Scenario.Set].
func (s *Scenario) Validate() error {
	p := &problems{source: s.Name, pos: s.pos}
	s.validate(p)
	return p.err()
}

func (s *Scenario) validate(p *problems) {
	v := &validator{problems: p, s: s, n: s.Cluster.Nodes, known: len(p.list)}
	if s.Version != 1 {
		v.report("version", "is %d: this release supports only version 1", s.Version)
	}
	if !validName().MatchString(s.Name) {
		v.report("name", "%q is not a valid name: use at most 64 lowercase letters, digits and dashes", s.Name)
	}
	v.cluster()
	v.network()
	if s.Seeds.Len() == 0 {
		v.report("seeds", "at least one seed is required")
	}
	// Without the size of the cluster nothing sensible can be said about nodes.
	if v.n < MinNodes || v.n > MaxNodes || v.touches("cluster.nodes") {
		return
	}
	v.zones()
	v.upstream()
	v.capacity()
	v.services()
	v.leads()
	v.sessions()
	v.timeline()
	for i := range s.Expect {
		v.expectation(element("expect", i), &s.Expect[i])
	}
}

// validator finds what is wrong between values that are right one by one.
type validator struct {
	*problems
	s *Scenario
	// n is the number of nodes.
	n int
	// known is how many problems the decoder had found: nothing more is said about what they touch.
	known int
}

// report reports a problem unless the decoder has reported one there.
func (v *validator) report(path, format string, args ...any) {
	found := problems{paths: v.paths[:v.known]}
	if !found.touches(path) {
		v.add(path, format, args...)
	}
}

func (v *validator) cluster() {
	c := &v.s.Cluster
	if c.Nodes < MinNodes || c.Nodes > MaxNodes {
		v.report("cluster.nodes", "is %d: a cluster must have %d to %d nodes", c.Nodes, MinNodes, MaxNodes)
	} else if c.Join.Seeds < 1 || c.Join.Seeds > c.Nodes {
		v.report("cluster.join.seeds", "is %d: must be 1 to %d", c.Join.Seeds, c.Nodes)
	}
	if c.Join.Timeout <= c.Join.Within {
		v.report("cluster.join.timeout", "is %s: must be longer than the %s over which the nodes start",
			words.Duration(c.Join.Timeout), words.Duration(c.Join.Within))
	}
	if detectors := v.s.check.detectors; len(detectors) > 0 && !slices.Contains(detectors, c.Detector) {
		v.report("cluster.detector", "%q is not one of %s", c.Detector, oneOf(detectors))
	}
	if v.s.check.setting == nil {
		return
	}
	for _, key := range slices.Sorted(maps.Keys(c.Settings)) {
		if err := v.s.check.setting(key, c.Settings[key]); err != nil {
			v.report(join("cluster.settings", key), "%v", err)
		}
	}
}

func (v *validator) network() {
	n := &v.s.Network
	v.delay("network.latency", n.Latency)
	if n.Jitter > n.Latency {
		v.report("network.jitter", "is %s: must not exceed the latency of %s", words.Duration(n.Jitter), words.Duration(n.Latency))
	}
	if n.Reorder > 0 && n.Latency == 0 {
		v.report("network.reorder", "has no effect without a latency: packets are reordered by skipping it")
	}
	v.burst("network", n.Burst, n.Loss)
	if n.Loss == 1 {
		v.report("network.loss", "is 100%%: no node would ever see another")
	}
}

func (v *validator) delay(path string, d time.Duration) {
	if d > MaxDelay {
		v.report(path, "is %s: must be at most %s", words.Duration(d), words.Duration(MaxDelay))
	}
}

// targets reports nodes that do not exist and picks of nobody or of more than there are.
func (v *validator) targets(path string, t Targets) {
	for i, span := range t.Spans {
		if span.Last > v.n {
			at := path
			if _, ok := v.pos[element(path, i)]; ok {
				at = element(path, i)
			}
			v.report(at, "%s does not exist: the cluster has %d nodes, n1 to n%d", NodeName(max(span.First, v.n+1)-1), v.n, v.n)
		}
	}
	if len(t.Spans) > 0 || t.IsZero() {
		return
	}
	switch size := t.Size(v.n); {
	case t.Pick == PickCount && size < 1:
		v.report(path, "count is %d: must be at least 1", size)
	case size < 1:
		v.report(path, "a %s of %d nodes is empty", t.Pick, v.n)
	case size > v.n:
		v.report(path, "count is %d: the cluster has %d nodes", size, v.n)
	}
}

// named reports targets that only a seed could make out, where the scenario itself has to say who.
func (v *validator) named(path string, t Targets) {
	if t.BySeed() {
		v.report(path, "%s selects random nodes, which is not allowed here: use names, or all", t)
		return
	}
	v.targets(path, t)
}

// expectation checks one entry of expect.
func (v *validator) expectation(path string, e *Expectation) {
	if set := e.set(); set != 1 {
		if _, given := v.pos[join(path, "no_verdicts")]; given && set == 0 {
			v.report(join(path, "no_verdicts"), "is false: set it to true, or remove the entry")
		} else {
			v.report(path, "has %d expectations: use one per entry", set)
		}
		return
	}
	switch {
	case e.FalseAlarms != nil:
		v.atLeast0(join(path, "false_alarms.max"), e.FalseAlarms.Max)
	case e.Justified != nil:
		v.justified(join(path, "justified"), e.Justified)
	case e.BriefOutages != nil:
		v.atLeast0(join(path, "brief_outages.max"), e.BriefOutages.Max)
	case e.Detected != nil:
		v.detected(join(path, "detected"), e.Detected)
	case e.Joined != nil:
		v.positive(join(path, "joined.within"), e.Joined.Within)
		if v.s.Cluster.Join.Converged {
			v.report(join(path, "joined"), "cannot be measured, because cluster.join.converged skips joining")
		}
	case e.Converged != nil:
		v.positive(join(path, "converged.within"), e.Converged.Within)
		v.convergedInTime(join(path, "converged.within"), e.Converged.Within)
	case e.StateAtEnd != nil:
		v.named(join(path, "state_at_end.nodes"), e.StateAtEnd.Nodes)
	case e.ViewChanges != nil:
		v.atLeast0(join(path, "view_changes.max_per_node"), e.ViewChanges.MaxPerNode)
	case e.Suspicions != nil:
		v.atLeast0(join(path, "suspicions.max"), e.Suspicions.Max)
	case e.Refutations != nil:
		v.atLeast0(join(path, "refutations.max"), e.Refutations.Max)
	case e.Load != nil:
		v.load(join(path, "load"), e.Load)
	case e.BusiestSecond != nil:
		v.limit(join(path, "busiest_second"), e.BusiestSecond)
	case e.Sockets != nil:
		v.atLeast0(join(path, "sockets.max_per_node"), e.Sockets.MaxPerNode)
	case e.FinalOverIdle != nil:
		v.finalOverIdle(join(path, "final_over_idle"), e.FinalOverIdle)
	case e.NeedlessWithdrawals != nil:
		v.atLeast0(join(path, "needless_withdrawals.max"), e.NeedlessWithdrawals.Max)
	case e.Misrouted != nil:
		v.routing(join(path, "misrouted"), e.Misrouted)
	case e.Missing != nil:
		v.routing(join(path, "missing"), e.Missing)
	case e.Holders != nil:
		v.holding(join(path, "holders"), e.Holders)
	case e.Unheld != nil:
		v.vacancy(join(path, "unheld"), e.Unheld)
	case e.Released != nil:
		v.released(join(path, "released"), e.Released)
	case e.Growth != nil:
		v.growth(join(path, "growth"), e.Growth)
	}
}

// set returns how many fields of an expectation are set.
func (e *Expectation) set() int {
	n := 0
	for _, set := range []bool{
		e.FalseAlarms != nil, e.Justified != nil, e.Detected != nil, e.Joined != nil, e.Converged != nil,
		e.StateAtEnd != nil, e.ViewChanges != nil, e.Suspicions != nil, e.Refutations != nil, e.Load != nil, e.Growth != nil, e.Misrouted != nil, e.Missing != nil, e.NoVerdicts,
		e.Holders != nil, e.Unheld != nil, e.Released != nil, e.BriefOutages != nil,
		e.BusiestSecond != nil, e.Sockets != nil, e.FinalOverIdle != nil, e.NeedlessWithdrawals != nil,
	} {
		if set {
			n++
		}
	}
	return n
}

func (v *validator) atLeast0(path string, n int) {
	if n < 0 {
		v.report(path, "is negative: %d", n)
	}
}

// positive reports a time of 0 where something has to fit in.
func (v *validator) positive(path string, d time.Duration) {
	if d <= 0 {
		v.report(path, "is 0: specify a positive duration")
	}
}

func (v *validator) justified(path string, j *Justified) {
	v.atLeast0(join(path, "min"), j.Min)
	switch {
	case j.Max == nil && j.Min == 0:
		v.report(path, "sets no limit: specify min, max or both")
	case j.Max != nil && *j.Max < max(0, j.Min):
		v.report(join(path, "max"), "is %d: must be at least 0 and not less than min", *j.Max)
	}
}

func (v *validator) load(path string, l *LoadBounds) {
	limits := map[string]*Limit{"packets_per_node_second": l.PacketsPerNodeSecond, "bytes_per_node_second": l.BytesPerNodeSecond}
	given := 0
	for name, limit := range limits {
		if limit == nil {
			continue
		}
		given++
		v.limit(join(path, name), limit)
	}
	if given == 0 {
		v.report(path, "sets no limit: specify packets_per_node_second, bytes_per_node_second or both")
	}
}

func (v *validator) limit(path string, l *Limit) {
	if l.Max < 0 {
		v.report(join(path, "max"), "is negative: %v", l.Max)
	}
}

func (v *validator) finalOverIdle(path string, l *Limit) {
	v.limit(path, l)
	early := slices.ContainsFunc(v.s.Timeline, func(st Step) bool { return st.At < RateWindow })
	if early || len(v.s.Timeline) == 0 {
		v.report(path, "needs an idle period to compare with: put the first step at %s or later", RateWindow)
	}
}

func (v *validator) growth(path string, g *Growth) {
	if g.Goroutines == nil && g.Descriptors == nil && g.Memory == nil {
		v.report(path, "sets no limit: specify goroutines, descriptors or memory")
	}
	for name, most := range map[string]*int{"goroutines": g.Goroutines, "descriptors": g.Descriptors} {
		if most != nil {
			v.atLeast0(join(path, name), *most)
		}
	}
}

// detected checks bounds on detection times, and that somebody is there to be detected.
func (v *validator) detected(path string, d *Detected) {
	if d.P50 == 0 && d.P99 == 0 && d.Max == 0 {
		v.report(path, "sets no limit: specify p50, p99 or max")
	}
	v.named(join(path, "nodes"), d.Nodes)
	killed := map[int]bool{}
	for i := range v.s.Timeline {
		st := &v.s.Timeline[i]
		if st.Kill == nil && (st.Restart == nil || st.Restart.Graceful) {
			continue
		}
		nodes, _, _, _ := st.change()
		if nodes.BySeed() {
			return
		}
		for _, node := range nodes.fixed(min(v.n, MaxNodes)) {
			killed[node] = true
		}
	}
	if len(killed) == 0 {
		v.report(path, "can never hold: no step kills a node")
		return
	}
	if d.Nodes.Pick == PickAll {
		return
	}
	var spared []string
	for _, node := range d.Nodes.fixed(v.n) {
		if !killed[node] {
			spared = append(spared, NodeName(node))
		}
	}
	if len(spared) > 0 {
		v.report(join(path, "nodes"), "can never hold: no step kills %s", strings.Join(spared, ", "))
	}
}

// convergedInTime reports a run that ends before its expectation can be judged.
func (v *validator) convergedInTime(path string, within time.Duration) {
	if left := v.s.End() - v.s.lastStepEnd(); within > left {
		v.report(path, "is %s, but the run ends %s after the last step: increase the duration",
			words.Duration(within), fmt.Sprint(words.Duration(max(0, left))))
	}
}
