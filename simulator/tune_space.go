package simulator

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/usertext/words"
	"heartbeat/simulator/engine/virtual"
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/scenario"
)

const (
	silenceKey = "verdict.silence"
	stallKey   = "verdict.stall"
	restartKey = "verdict.restart"
	multKey    = "suspicion.mult"

	maxMultKey    = "suspicion.max_timeout_mult"
	retransmitKey = "gossip.retransmit_mult"

	// ladderStep is the ratio of two neighboring values of a timeout. It bounds what the search loses to its grid.
	ladderStep = 1.05
	// longestTimeout ends the ladders. A detector that is slower has no use.
	longestTimeout = 5 * time.Minute
	// mostMult is the bound of suspicion.mult and gossip.retransmit_mult.
	mostMult = 64
)

// space is the settings that a search may choose for one arm.
type space struct {
	current, profile gossip.Config
	// verdicts is true for heartbeat's own detector, and false where memberlist's suspicion decides.
	verdicts bool
}

func spaceOf(sc *scenario.Scenario) (s space, err error) {
	if s.current, err = virtual.NodeConfig(sc); err != nil {
		return s, err
	}
	s.verdicts = sc.Cluster.Detector == gossip.DetectorVerdicts
	s.profile, err = gossip.Profile(string(sc.Cluster.Profile))
	return s, err
}

// timeout is a setting whose higher values tolerate more and detect later.
type timeout struct {
	key    string
	ladder []string // ascending
	rung   int
	// limitedBy names the fault that failed the rung below.
	limitedBy string
}

// candidate is one group of settings. Its base stays fixed, and the search only ever raises its timeouts.
type candidate struct {
	space    *space
	interval time.Duration
	base     []result.TunedSetting
	timeouts []*timeout
	// obstacle is a flaw that no timeout removes.
	obstacle     *flaw
	failedSeries int
}

// bases returns a candidate with the shortest timeouts for each choice that is not monotonic.
func (s *space) bases(packets float64) (all []*candidate) {
	intervals := []time.Duration{s.current.ProbeInterval}
	if packets > 1 {
		// The fastest probes are not always best, because they leave less time for an answer.
		for _, factor := range []float64{math.Sqrt(packets), packets} {
			const unit = 10 * time.Millisecond
			interval := time.Duration(math.Ceil(float64(s.current.ProbeInterval)/factor/float64(unit))) * unit
			intervals = append(intervals, min(interval, s.current.ProbeInterval))
		}
	}
	for _, interval := range slices.Compact(intervals) {
		for _, variant := range s.variants() {
			c := s.candidate(interval)
			c.base = append(c.base, variant...)
			all = append(all, c)
		}
	}
	return all
}

// variants returns the settings to try at each probe interval, beginning with none. Each adds one to the previous.
func (s *space) variants() [][]result.TunedSetting {
	all := [][]result.TunedSetting{nil}
	if s.verdicts {
		return all
	}
	for _, next := range []result.TunedSetting{
		// A large suspicion.mult makes Lifeguard wait for more confirmations than a small cluster gives in that time.
		s.setting(maxMultKey, "1"),
		// memberlist refutes a suspicion once. If a burst swallows all copies, only the next full sync clears it. More
		// copies cost no idle packets.
		s.setting(retransmitKey, strconv.Itoa(mostMult)),
	} {
		if next.Value != next.Was {
			all = append(all, append(slices.Clone(all[len(all)-1]), next))
		}
	}
	return all
}

func (s *space) candidate(interval time.Duration) *candidate {
	c := &candidate{space: s, interval: interval}
	if now := s.current.ProbeInterval; interval != now {
		probeTimeout := time.Duration(float64(s.current.ProbeTimeout) * float64(interval) / float64(now))
		c.base = []result.TunedSetting{
			s.setting("probe.interval", interval.String()),
			s.setting("probe.timeout", max(time.Millisecond, probeTimeout.Truncate(time.Millisecond)).String()),
		}
	}
	if !s.verdicts {
		c.timeouts = []*timeout{{key: multKey, ladder: countsFrom(1)}}
		return c
	}
	c.timeouts = []*timeout{
		// A verdict takes over one probe interval from the accusation, which takes one too. Lower values gain nothing.
		{key: silenceKey, ladder: durationsFrom(2 * interval)},
		{key: stallKey, ladder: durationsFrom(interval)},
		// The default lets an agent restart unnoticed. No trial can defend that, because such a verdict is not wrong.
		{key: restartKey, ladder: durationsFrom(min(s.current.VerdictRestart, s.profile.VerdictRestart))},
		// This is only the fallback without a quorum, so a lower value speeds up no ordinary verdict.
		{key: multKey, ladder: countsFrom(s.current.SuspicionMult)},
	}
	return c
}

func (s *space) setting(key, value string) result.TunedSetting {
	was, _ := s.current.Get(key) // the keys are this file's
	return result.TunedSetting{Key: key, Value: value, Was: was}
}

func durationsFrom(least time.Duration) []string {
	ladder := []string{least.String()}
	for d := least; d < longestTimeout; {
		unit := 100 * time.Millisecond
		if d >= 20*time.Second {
			unit = time.Second
		}
		d = max(time.Duration(float64(d)*ladderStep), d+unit).Round(unit)
		ladder = append(ladder, words.Duration(d))
	}
	return ladder
}

func countsFrom(least int) (ladder []string) {
	for n := least; n <= mostMult; n++ {
		ladder = append(ladder, strconv.Itoa(n))
	}
	return ladder
}

// settings lists the base, and each timeout that has changed or that a fault limits, grouped by section.
func (c *candidate) settings() []result.TunedSetting {
	all := slices.Clone(c.base)
	for _, t := range c.timeouts {
		s := c.space.setting(t.key, t.ladder[t.rung])
		if s.LimitedBy = t.limitedBy; s.Value != s.Was || s.LimitedBy != "" {
			all = append(all, s)
		}
	}
	slices.SortStableFunc(all, func(a, b result.TunedSetting) int { return strings.Compare(section(a.Key), section(b.Key)) })
	return all
}

func section(key string) string {
	name, _, _ := strings.Cut(key, ".")
	return name
}

func (c *candidate) overrides() []string {
	return (&result.TunedArm{Settings: c.settings()}).Overrides()
}

// scaled returns the overrides with the timeouts for a dead host and a hung process at the rungs that are nearest to a
// multiple of their values.
func (c *candidate) scaled(factor float64) []string {
	size := func(value string) float64 {
		if d, err := time.ParseDuration(value); err == nil {
			return d.Seconds()
		}
		n, _ := strconv.Atoi(value) // a ladder has durations or counts
		return float64(n)
	}
	other := *c
	other.timeouts = nil
	for _, t := range c.timeouts {
		moved := *t
		if t.key == silenceKey || t.key == stallKey || !c.space.verdicts {
			wanted := factor * size(t.ladder[t.rung])
			distance := func(rung int) float64 { return math.Abs(size(t.ladder[rung]) - wanted) }
			for rung := range t.ladder {
				if distance(rung) < distance(moved.rung) {
					moved.rung = rung
				}
			}
		}
		other.timeouts = append(other.timeouts, &moved)
	}
	return other.overrides()
}
