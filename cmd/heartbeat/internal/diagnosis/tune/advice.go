package tune

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"
)

const (
	// margin is added to the longest absence. It covers the age of the last packet, and the refutation.
	margin = 1500 * time.Millisecond
	step   = 500 * time.Millisecond
	// highLoss is the share of packets in one direction from which loss is worth a note.
	highLoss = 0.05
	// minProbes is how many probes, of all members together, a statement on loss or latency needs. Among fewer, the
	// probes of one absent member look like loss.
	minProbes = 1000
)

// Report is the outcome of the rules.
type Report struct {
	Node       string  `json:"node"`
	ObservedMS float64 `json:"observed_ms"`
	// Enough is false if an empty Advice means nothing.
	Enough bool `json:"enough_data"`
	// Pending are the members whose latest absence may still change the advice.
	Pending []string `json:"pending,omitempty"`
	Summary string   `json:"summary"`
	Advice  []Advice `json:"advice"`
	Notes   []string `json:"notes"`
}

// Advice is a longer timeout, with its reason and its cost.
type Advice struct {
	Setting  string   `json:"setting"`
	Current  string   `json:"current"`
	Value    string   `json:"value"`
	Evidence []string `json:"evidence"`
	Action   string   `json:"action"`
}

// rule ties a cause of false positives to the timeout that governs it.
type rule struct {
	cause               cause
	setting, state, who string
	current             time.Duration
}

// stall is verdict.stall in effect. Its default is memberlist's shortest suspicion timeout plus one probe interval.
func (in Input) stall() time.Duration {
	s := in.Settings
	if s.Stall > 0 {
		return s.Stall
	}
	scale := float64(s.SuspicionMult) * max(1, math.Log10(float64(in.Size)))
	return (time.Duration(scale*float64(s.ProbeInterval)) + s.ProbeInterval).Round(100 * time.Millisecond)
}

// Advise applies the rules.
func Advise(in Input) Report {
	observed := in.observed()
	r := Report{Node: in.Node, ObservedMS: float64(observed.Milliseconds()), Advice: []Advice{}, Notes: []string{}}
	note := func(format string, args ...any) { r.Notes = append(r.Notes, fmt.Sprintf(format, args...)) }
	failures := in.failures()
	for _, rule := range []rule{
		{silent, "verdict.silence", "unreachable", "A dead host", in.Settings.Silence},
		{paused, "verdict.stall", "paused", "A hung process", in.stall()},
	} {
		advice, ok := in.apply(rule, failures)
		switch {
		case advice.Evidence == nil:
		case !in.Settings.Verdicts:
			note("%s %s has no effect with detector: memberlist; remove that setting and run tune again.",
				strings.Join(advice.Evidence, " "), rule.setting)
		case ok:
			r.Advice = append(r.Advice, advice)
		default:
			note("%s %s is now %v, which covers that.", strings.Join(advice.Evidence, " "), rule.setting, rule.current)
		}
	}
	for _, other := range []struct {
		cause cause
		text  string
	}{
		{crashed, "crashed or restarted. That is not a false positive."},
		{pending, "is still failed or on probation, so the length of its absence is not known yet."},
		{missing, "has not returned. No timeout would have covered that."},
		{noQuorum, "was declared failed by memberlist's timeout, without a quorum. verdict.silence does not delay that " +
			"if the host rejects packets. Look for a firewall rule; run `heartbeat links`."},
		{outage, fmt.Sprintf("was away for more than %s. That is an outage, which should be detected.", seconds(in.longestWait()))},
		{unproven, "cannot be judged, because it may have restarted."},
		{rejected, "kept running while its host refused packets. Look for a firewall rule that rejects gossip."},
		{lossy, "answered too few probes. No timeout helps; run `heartbeat links`."},
		{cutOff, "failed while " + in.Node + " itself was cut off. Run tune on another member too."},
	} {
		if groups := byMember(failures, other.cause); len(groups) > 0 {
			var names []string
			for _, g := range groups {
				names = append(names, fmt.Sprintf("%s (%s)", g[0].member, times(len(g))))
			}
			note("Not counted: %s: the member %s", some(names), other.text)
		}
	}
	in.noteMeasurements(note)

	for _, f := range failures {
		// A member on probation can be absent again without an event, so even a measured pause may not be the longest.
		if f.ongoing && f.cause != lossy && f.cause != cutOff {
			r.Pending = append(r.Pending, f.member)
		}
	}
	r.Enough = observed >= in.MinData && len(in.Members) > 1
	basis := fmt.Sprintf("%s of data from %d of %d members", span(observed), len(in.Members), len(in.Members)+len(in.Unknown))
	switch {
	case len(r.Pending) > 0:
		r.Summary = fmt.Sprintf("The advice is incomplete, and a longer timeout may be needed. Still failed or on "+
			"probation: %s. Run tune again when that has ended. There is %s.", some(r.Pending), basis)
	case len(r.Advice) > 0 && r.Enough:
		r.Summary = "The advice rests on " + basis + "."
	case len(r.Advice) > 0:
		r.Summary = "The advice rests on only " + basis + ", so longer absences may be missing."
	case r.Enough:
		r.Summary = "No change is recommended, after " + basis + "."
	default:
		r.Summary = fmt.Sprintf("Too little data: there is %s, and the rules need %s from at least 2.", basis, span(in.MinData))
	}
	return r
}

// observed is the period for which both the history and the measurements of half of the members exist.
func (in Input) observed() time.Duration {
	if len(in.Members) == 0 {
		return 0
	}
	return max(0, min(in.Now.Sub(in.From), in.uptime()))
}

// uptime is the period that the median member's measurements cover. It needs at least one member.
func (in Input) uptime() time.Duration {
	return median(in.Members, func(m Member) time.Duration { return in.Now.Sub(m.Since) })
}

// apply returns false if the current timeout is long enough, or if the rule has no evidence.
func (in Input) apply(rule rule, failures []*failure) (a Advice, ok bool) {
	groups := byMember(failures, rule.cause)
	if len(groups) == 0 {
		return a, false
	}
	var names []string
	for i, g := range groups {
		if names = append(names, g[0].member); i >= shown {
			continue
		}
		length, each := seconds(g[0].away), ""
		if len(g) > 1 {
			length, each = "up to "+length, map[bool]string{true: " both times", false: " each time"}[len(g) == 2]
		}
		a.Evidence = append(a.Evidence, fmt.Sprintf("%s was %s for %s %s in %s and was declared failed%s.",
			g[0].member, rule.state, length, times(len(g)), span(in.Now.Sub(in.From)), each))
	}
	if len(groups) > shown {
		a.Evidence = append(a.Evidence, fmt.Sprintf("The same happened to %d more members, whose absences were no longer.", len(groups)-shown))
	}
	value := (groups[0][0].away + margin + step - 1).Truncate(step)
	if slices.ContainsFunc(slices.Concat(groups...), func(f *failure) bool { return f.failed.After(in.Started) }) {
		value = max(value, rule.current+step) // the current value has demonstrably failed
	}
	a.Setting, a.Current, a.Value = rule.setting, rule.current.String(), value.String()
	a.Action = fmt.Sprintf("Fix %s, or set %s: %v on all members. %s is then detected after %s instead of %s.",
		some(names), rule.setting, value, rule.who, seconds(value), seconds(rule.current))
	return a, value > rule.current
}

// byMember groups the failures of one cause. The longest absence comes first, in each group and among them.
func byMember(failures []*failure, c cause) [][]*failure {
	groups := map[string][]*failure{}
	longestFirst := func(a, b *failure) int {
		if a.away != b.away {
			return int(min(1, max(-1, b.away-a.away)))
		}
		return strings.Compare(a.member, b.member)
	}
	for _, f := range slices.SortedFunc(slices.Values(failures), longestFirst) {
		if f.cause == c {
			groups[f.member] = append(groups[f.member], f)
		}
	}
	return slices.SortedFunc(maps.Values(groups), func(a, b []*failure) int { return longestFirst(a[0], b[0]) })
}

func (in Input) noteMeasurements(note func(string, ...any)) {
	var own time.Duration
	for _, p := range in.Pauses {
		if p.Member == in.Node {
			own = max(own, p.For)
		}
	}
	if own > min(in.stall(), in.Settings.Silence) {
		note("%s itself was paused for up to %s, and cannot see verdicts about itself. Run tune on another member too.",
			in.Node, seconds(own))
	}
	if len(in.Unknown) > 0 {
		note("No measurements from %s: failed, unreachable or plain memberlist.", some(in.Unknown))
	}
	if slices.ContainsFunc(in.Events, func(ev Event) bool { return ev.Gap }) {
		note("The history of %s has gaps, from restarts or lost events. Failures in them are missing.", in.Node)
	}
	if n := in.network(); n.probes >= minProbes {
		if n.loss >= highLoss {
			note("%.0f%% of packets were lost in the %s since the members started, including past outages. If "+
				"`heartbeat links --probe` still finds loss, repair the network before changing a timeout.",
				100*n.loss, span(in.uptime()))
		}
		if n.p90 > in.Settings.ProbeTimeout*3/4 { // near the timeout, routine probes begin to need relays
			note("One round trip in ten took over %v in the %s since the members started, and probe.timeout is %v. Run "+
				"`heartbeat links`; between regions, use profile: wan.",
				n.p90.Round(time.Millisecond), span(in.uptime()), in.Settings.ProbeTimeout)
		}
	}
}

// network is what the typical member measures. Medians keep one bad host from describing the whole cluster.
type network struct {
	probes   int
	loss     float64 // in one direction
	p50, p90 time.Duration
}

func (in Input) network() (n network) {
	members := slices.DeleteFunc(slices.Clone(in.Members), func(m Member) bool { return m.Probes == 0 })
	if len(members) == 0 {
		return n
	}
	for _, m := range members {
		n.probes += m.Probes
	}
	lost := median(members, func(m Member) float64 { return min(1, float64(m.Lost)/float64(m.Probes)) })
	n.loss = 1 - math.Sqrt(1-lost)
	n.p50 = median(members, func(m Member) time.Duration { return m.P50 })
	n.p90 = median(members, func(m Member) time.Duration { return m.P90 })
	return n
}

func median[T time.Duration | float64](members []Member, of func(Member) T) T {
	values := make([]T, len(members))
	for i, m := range members {
		values[i] = of(m)
	}
	slices.Sort(values)
	return values[(len(values)-1)/2]
}

// shown bounds the members that one statement names.
const shown = 5

func some(names []string) string {
	if len(names) > shown {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
	}
	return strings.Join(names, ", ")
}

func times(n int) string {
	if n <= 2 {
		return []string{1: "once", 2: "twice"}[n]
	}
	return fmt.Sprintf("%d times", n)
}

func seconds(d time.Duration) string {
	return fmt.Sprintf("%g s", float64(d.Round(100*time.Millisecond).Milliseconds())/1000)
}

func span(d time.Duration) string {
	switch {
	case d >= 48*time.Hour:
		return fmt.Sprintf("%d days", d/(24*time.Hour))
	case d >= 2*time.Hour:
		return fmt.Sprintf("%d hours", d/time.Hour)
	case d >= 2*time.Minute:
		return fmt.Sprintf("%d minutes", d/time.Minute)
	}
	return seconds(d.Truncate(time.Second))
}
