package membership

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"time"
)

// MaxNameBytes is the longest name of a member that is taken; inputs with longer names
// are ignored and counted. DNS allows 253 bytes for a host name, but a name travels in
// every packet about its member, and the engine's packets hold about 1400 bytes.
const MaxNameBytes = 128

// Config is the configuration of a [Core]. Zero fields have the defaults given. Agents do not use most of them: a node fills in Verdicts
// and other fields from its settings, whose defaults stand in gossip/settings.go.
type Config struct {
	// Self is the name of this node: 1 to MaxNameBytes bytes. Required.
	Self string

	// StableAfter is how long a member must have been held alive without a break before
	// it counts in the last stable view, by which minority and isolated are judged.
	// Shorter: a newcomer that dies at once counts as a loss. Longer: a split soon after
	// the start goes unreported. Default 30 s, at most 10 years.
	StableAfter time.Duration

	// SuspicionLapse is how long a suspicion stands that is neither confirmed nor
	// refuted. The tap misses refutations that arrive inside a push/pull, so this should be the
	// engine's longest suspicion timeout plus slack: shorter hides suspicions that the
	// engine still holds, longer shows ones that it has dropped. 0 means for ever, or 2 min
	// with Verdicts; at most 10 years.
	SuspicionLapse time.Duration

	// LongestSuspicion is how long the engine lets a suspicion stand at most in a cluster of up to ten; in larger ones it grows with log10
	// of their size. That is how long a failure that the engine reports is held back at most, and how long a member that went silent together with most others
	// is no more than suspect. Never longer than SuspicionLapse. Default 30 s, at most 10 years.
	LongestSuspicion time.Duration
	// FailedRetention and LeftRetention are how long failed and left members stay in
	// the table. Longer keeps `failed` members in view and in the healing, and keeps
	// minority reported; each costs a few hundred bytes. Defaults 72 h and 24 h, at most 10 years.
	FailedRetention, LeftRetention time.Duration

	// MaxMembers bounds the table, this node included; further unknown names are ignored
	// and counted (see Core.Ignored). Records fill at most half of it. Default 16384, at most 2^24.
	MaxMembers int

	// JournalPerMember and JournalTotal bound the journal, in entries of about 200 bytes.
	// The oldest entry of the member goes first, so a flood about one member does
	// not push out what is known about others. Defaults 64 and 8192, at most 2^24.
	JournalPerMember, JournalTotal int

	// DegradedScore is the engine's health score from which on the condition is
	// degraded. A score of 1 or 2 comes from one or two unanswered probes, which a single
	// crashed peer or 1 % loss causes at a healthy node. At 3 the node probes four times more
	// slowly than it should, so what it finds comes late. Default 3, at least 1.
	DegradedScore int

	// Verdicts lets witnesses decide, with these settings. Nil: the engine alone decides.
	Verdicts *Verdicts
}

// Upper bounds that keep sums of durations and indices of the journal from overflowing.
const (
	maxDuration = 10 * 365 * 24 * time.Hour
	maxCount    = 1 << 24
)

// withDefaults returns cfg with its zero fields filled in, and what check says of it.
func (cfg Config) withDefaults() (Config, error) {
	cfg.StableAfter = cmp.Or(cfg.StableAfter, 30*time.Second)
	cfg.LongestSuspicion = cmp.Or(cfg.LongestSuspicion, 30*time.Second)
	cfg.FailedRetention = cmp.Or(cfg.FailedRetention, 72*time.Hour)
	cfg.LeftRetention = cmp.Or(cfg.LeftRetention, 24*time.Hour)
	cfg.MaxMembers = cmp.Or(cfg.MaxMembers, 16384)
	cfg.JournalPerMember = cmp.Or(cfg.JournalPerMember, 64)
	cfg.JournalTotal = cmp.Or(cfg.JournalTotal, 8192)
	cfg.DegradedScore = cmp.Or(cfg.DegradedScore, 3)

	if cfg.Verdicts != nil {
		v := cfg.Verdicts.withDefaults()
		cfg.Verdicts = &v
		cfg.SuspicionLapse = cmp.Or(cfg.SuspicionLapse, defaultLapse)
	}
	return cfg, cfg.check()
}

// bounded is a field and its highest value; the lowest is 0, which stands for the default.
type bounded[T int | time.Duration] struct {
	field       string
	value, most T
}

// check returns an error that names every field that is out of bounds; cfg has its defaults.
func (cfg Config) check() error {
	var errs []error
	reject := func(bad bool, format string, args ...any) {
		if bad {
			errs = append(errs, fmt.Errorf("membership config: "+format, args...))
		}
	}
	reject(len(cfg.Self) == 0, "Self is empty: a node needs a name")
	reject(len(cfg.Self) > MaxNameBytes, "Self has %d bytes, at most %d are allowed", len(cfg.Self), MaxNameBytes)
	durations := []bounded[time.Duration]{
		{"StableAfter", cfg.StableAfter, maxDuration}, {"SuspicionLapse", cfg.SuspicionLapse, maxDuration},
		{"LongestSuspicion", cfg.LongestSuspicion, maxDuration}, {"FailedRetention", cfg.FailedRetention, maxDuration},
		{"LeftRetention", cfg.LeftRetention, maxDuration},
	}
	counts := []bounded[int]{
		{"MaxMembers", cfg.MaxMembers, maxCount}, {"JournalPerMember", cfg.JournalPerMember, maxCount},
		{"JournalTotal", cfg.JournalTotal, maxCount}, {"DegradedScore", cfg.DegradedScore, maxCount},
	}
	if v := cfg.Verdicts; v != nil {
		durations = append(durations, []bounded[time.Duration]{
			{"Verdicts.Patience", v.Patience, maxDuration}, {"Verdicts.Silence", v.Silence, maxDuration}, {"Verdicts.Restart", v.Restart, maxDuration},
			{"Verdicts.PatienceMax", v.PatienceMax, maxDuration}, {"Verdicts.Probation", v.Probation, time.Hour},
			{"Verdicts.ProbeInterval", v.ProbeInterval, maxDuration}, {"Verdicts.ProbeTimeout", v.ProbeTimeout, maxDuration},
			{"Verdicts.EngineTimeout", v.EngineTimeout, maxDuration}, {"Verdicts.Stall", v.Stall, maxDuration},
		}...)
		counts = append(counts, []bounded[int]{
			{"Verdicts.Witnesses", v.Witnesses, maxWitnesses}, {"Verdicts.Quorum", v.Quorum, v.Witnesses}, {"Verdicts.Controls", v.Controls, maxControls},
		}...)
	}
	for _, b := range durations {
		reject(b.value < 0 || b.value > b.most, "%s is %v, want 0 (the default) to %v", b.field, b.value, b.most)
	}
	for _, b := range counts {
		reject(b.value < 0 || b.value > b.most, "%s is %d, want 0 (the default) to %d", b.field, b.value, b.most)
	}
	return errors.Join(errs...)
}

// Verdicts are the settings by which witnesses decide that a member failed, before the
// engine does. Zero fields have the defaults given; those of agents stand in gossip/settings.go.
type Verdicts struct {
	// Witnesses is how many members look for themselves after an accusation (K). More
	// make it surer that Quorum of them are up and hear of it, at one look and one
	// broadcast each. Default 8, 1 to 16.
	Witnesses int

	// Quorum is how many of them must have found the accused silent (Q). Higher means
	// fewer false alarms; too close to Witnesses, and a single lost packet leaves the
	// decision to the engine. It shrinks to a majority of the witnesses that there are. Default 5,
	// at most Witnesses.
	Quorum int

	// Controls is how many other members a witness probes at the same time (W): unless
	// most of them answer, the fault may be the witness's own and it abstains. More tell a
	// slow witness more surely, at two packets each. Default 3, 1 to 8.
	Controls int

	// Patience is how long after the first accusation by another node than this one a verdict waits: the time in which
	// a slow member may refute; it waits less only when Restart is due. Shorter finds crashes sooner and declares pauses
	// failed: of pauses of 2 s 44 in 240 with 0.4 s, none in 840 from 1 s on, for the accusation may come a second after a pause began. Default 1.2 s, at most 10 years.
	Patience time.Duration

	// Silence is how long nobody must have heard of a member before a verdict, counted from the last
	// packet that arrived at any node before the accusation. A member sends a probe every ProbeInterval, so a
	// crashed one has mostly been silent for long when it is accused and nothing is lost; one that pauses was heard
	// just before. Longer forgives longer pauses. Default 3 s, at most 10 years. A last look at a member that is still heard waits that long for late answers, but at most EngineTimeout.
	Silence time.Duration
	// SilenceGrows adds to Silence what EngineTimeout gains in a cluster of more than ten members.
	SilenceGrows bool

	// Stall is how long a verdict waits, counted as Patience is, while the host of the accused accepts connections and
	// the process does not reply. Longer tolerates longer pauses and detects a hung process later. At most 10 years; 0,
	// the default, is EngineTimeout for the size of the cluster plus ProbeInterval.
	Stall time.Duration

	// Restart is how long a verdict waits, counted as Patience is and in place of it and Silence, when the machine of the accused refused packets of witnesses enough for a
	// quorum: mostly it is up, and the process has crashed. Longer spares agents that start again soon, without having left, a failure. At most 10 years; 0,
	// the default, waits for nothing.
	Restart time.Duration

	// PatienceMax bounds the patience with a member that came back after a verdict: it is then twice
	// the silence from which it came back, and that memory halves every 10 minutes. Who stays
	// away for longer than PatienceMax was really gone and is judged as fast as others. Higher spares members
	// that stall again and again, and notices their crashes later. Default 1 min, at most 10 years.
	PatienceMax time.Duration

	// Probation is for how long nobody must have accused a member that comes back, before subscribers see it alive, if it had
	// failed within ten times that after it last came back. It is twice as long when the member has passed it and fails that soon again, and for
	// one that many accuse, that refutes, and that answers hardly any ping (see docs/deciding.md). Longer holds members failed that fail now and then; shorter, subscribers see them come and go. Default 30 s,
	// at most 1 hour; negative turns it off.
	Probation time.Duration

	// ProbeInterval is the engine's time between two probes: a witness looks at one
	// member no more often. Default 1 s, at most 10 years.
	ProbeInterval time.Duration

	// ProbeTimeout is how long the owner waits for the answer to a probe. A verdict needs that this
	// node's own probe, begun that long before the patience is over (or as much earlier as it waits for late answers),
	// stays unanswered as well. Default 500 ms, at most 10 years.
	ProbeTimeout time.Duration

	// EngineTimeout is the engine's shortest suspicion timeout in a cluster of up to ten; in
	// larger ones it grows with log10 of their size. Default 4 s, at most 10 years.
	EngineTimeout time.Duration
}

const (
	maxWitnesses = 16
	maxControls  = 8

	// defaultLapse stands for a Config.SuspicionLapse of 0 when there are verdicts:
	// nothing may then stand for ever.
	defaultLapse = 2 * time.Minute
)

// withDefaults is for a core without a node: agents set each field, by the defaults of gossip/settings.go.
func (v Verdicts) withDefaults() Verdicts {
	v.Witnesses = cmp.Or(v.Witnesses, 8)
	v.Quorum = cmp.Or(v.Quorum, min(5, v.Witnesses))
	v.Controls = cmp.Or(v.Controls, 3)
	v.Patience = cmp.Or(v.Patience, 1200*time.Millisecond)
	v.Silence = cmp.Or(v.Silence, 3*time.Second)
	v.PatienceMax = cmp.Or(v.PatienceMax, time.Minute)
	v.Probation = max(0, cmp.Or(v.Probation, 30*time.Second))
	v.ProbeInterval = cmp.Or(v.ProbeInterval, time.Second)
	v.ProbeTimeout = cmp.Or(v.ProbeTimeout, 500*time.Millisecond)
	v.EngineTimeout = cmp.Or(v.EngineTimeout, 4*time.Second)
	return v
}

// grown is one of the engine's times, given for up to ten members, in a cluster of that size.
func grown(d time.Duration, members int) time.Duration {
	return time.Duration(float64(d) * max(1, math.Log10(float64(members))))
}
