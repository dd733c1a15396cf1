package membership

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"time"
)

// MaxNameBytes is the maximum length of a member name. Inputs with longer names are ignored and counted. DNS allows 253
// bytes, but the name is in every message about its member, and memberlist's packets hold about 1400 bytes.
const MaxNameBytes = 128

// Config configures a [Core]. Zero fields take the documented defaults. Agents override most of them with their own
// settings, whose defaults are in gossip/settings.go.
type Config struct {
	// Self is the name of this node: 1 to MaxNameBytes bytes. Required.
	Self string

	// StableAfter is how long a member must be alive without interruption to enter the last stable view, against which
	// minority and isolated are measured. If it is too short, a newcomer that dies at once counts as a loss. If it is
	// too long, a partition soon after startup is not reported. Default 30 s, at most 10 years.
	StableAfter time.Duration

	// SuspicionLapse is how long a suspicion lasts if it is neither confirmed nor refuted. The tap misses refutations
	// that arrive in a push/pull, so set it slightly above memberlist's longest suspicion timeout. A shorter value
	// hides suspicions that memberlist still holds; a longer one shows suspicions that it has dropped. 0 means forever,
	// or 2 min with Verdicts. At most 10 years.
	SuspicionLapse time.Duration

	// LongestSuspicion is memberlist's longest suspicion timeout in a cluster of up to ten members. In larger clusters
	// it grows with log10 of the size. It limits how long a failure reported by memberlist is held back, and how long a
	// member that fell silent together with most others stays suspect. It is capped at SuspicionLapse. Default 30 s, at
	// most 10 years.
	LongestSuspicion time.Duration
	// FailedRetention and LeftRetention are how long failed and left members stay in the table. While a failed member
	// stays, it is listed, partition healing tries to reach it, and it counts toward minority. Each costs a few hundred
	// bytes. Defaults 72 h and 24 h, at most 10 years.
	FailedRetention, LeftRetention time.Duration

	// MaxMembers bounds the table, this node included; further unknown names are ignored
	// and counted (see Core.Ignored). Records fill at most half of it. Default 16384, at most 2^24.
	MaxMembers int

	// JournalPerMember and JournalTotal bound the journal, in entries of about 200 bytes. A member's own oldest entry
	// is evicted first, so a flood about one member does not evict entries about others. Defaults 64 and 8192, at most
	// 2^24.
	JournalPerMember, JournalTotal int

	// DegradedScore is the memberlist health score at which the condition becomes degraded. A healthy node reaches 1 or
	// 2 after a single peer crashes or under 1% packet loss. At 3, the node probes four times more slowly than
	// configured, so it detects failures late. Default 3, at least 1.
	DegradedScore int

	// Verdicts enables and configures failure detection by witnesses. If it is nil, memberlist alone decides.
	Verdicts *Verdicts

	// RollPageBytes is the room for one page of [SendRoll] in a packet. Default 1200, at most 2^24.
	RollPageBytes int
}

// Upper bounds that keep sums of durations and indices of the journal from overflowing.
const (
	maxDuration = 10 * 365 * 24 * time.Hour
	maxCount    = 1 << 24
)

// withDefaults returns cfg with its zero fields filled in, and the result of check.
func (cfg Config) withDefaults() (Config, error) {
	cfg.StableAfter = cmp.Or(cfg.StableAfter, 30*time.Second)
	cfg.LongestSuspicion = cmp.Or(cfg.LongestSuspicion, 30*time.Second)
	cfg.FailedRetention = cmp.Or(cfg.FailedRetention, 72*time.Hour)
	cfg.LeftRetention = cmp.Or(cfg.LeftRetention, 24*time.Hour)
	cfg.MaxMembers = cmp.Or(cfg.MaxMembers, 16384)
	cfg.JournalPerMember = cmp.Or(cfg.JournalPerMember, 64)
	cfg.JournalTotal = cmp.Or(cfg.JournalTotal, 8192)
	cfg.DegradedScore = cmp.Or(cfg.DegradedScore, 3)
	cfg.RollPageBytes = cmp.Or(cfg.RollPageBytes, 1200)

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
		{"RollPageBytes", cfg.RollPageBytes, maxCount},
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

// Verdicts configures how witnesses confirm a failure before memberlist does. Zero fields take the documented defaults.
// The defaults of agents are in gossip/settings.go.
type Verdicts struct {
	// Witnesses is how many members probe an accused member (K). More witnesses make it likelier that a quorum of them
	// is up and learns of the accusation. Each costs a probe and a message to the other witnesses. Default 8, 1 to 16.
	Witnesses int

	// Quorum is how many witnesses must find the accused member silent (Q). A higher value gives fewer false positives,
	// but if it is too close to Witnesses, one lost packet leaves the decision to memberlist. It is capped at a
	// majority of the available witnesses. Default 5, at most Witnesses.
	Quorum int

	// Controls is how many other members a witness probes at the same time (W). Unless most of them answer, the fault
	// may be the witness's own, and it abstains. More controls identify a slow witness more reliably, at two packets
	// each. Default 3, 1 to 8.
	Controls int

	// Patience is the minimum wait from the first accusation by another node to a verdict, during which a slow member
	// can refute. Only Restart shortens it. A shorter value detects crashes sooner but declares more pauses failed,
	// because the accusation may come a second into the pause. Default 1.2 s, at most 10 years.
	Patience time.Duration

	// Silence is how long a member must be silent before a verdict, counted from the last packet that any node received
	// from it before the accusation. A member sends a probe every ProbeInterval. A crashed member has usually been
	// silent for a while when it is accused, so this costs it little time, whereas a paused member was heard just
	// before. A longer value tolerates longer pauses. The final probe of a member that is still heard also waits this
	// long for late acks, up to EngineTimeout. Default 3 s, at most 10 years.
	Silence time.Duration
	// SilenceGrows adds to Silence what EngineTimeout gains in a cluster of more than ten members, and gives a silent
	// host at least that timeout after the accusation, as memberlist does.
	SilenceGrows bool

	// Stall is how long a verdict waits, counted as Patience is, while the host of the accused accepts connections and
	// the process does not reply. Longer tolerates longer pauses and detects a hung process later. At most 10 years; 0,
	// the default, is EngineTimeout for the size of the cluster plus ProbeInterval.
	Stall time.Duration

	// Restart replaces Patience and Silence when the accused member's host has refused packets from a quorum of
	// witnesses, which usually means that the host is up and the process has crashed. It is counted like Patience. A
	// longer value lets an agent restart without leaving and not be declared failed. Default 0 (no wait), at most 10
	// years.
	Restart time.Duration

	// PatienceMax caps the timeout for a member that came back after a verdict. That timeout is twice the silence from
	// which the member recovered, and it halves every 10 minutes. A member that was away for longer than PatienceMax
	// was really down and gets the normal timeout. A higher value tolerates repeated stalls but detects such a member's
	// crash later. Default 1 min, at most 10 years.
	PatienceMax time.Duration

	// Probation damps flapping. If a member fails within ten times Probation of its last return, then after its next
	// return subscribers see it as failed until it has gone unaccused for Probation. The period doubles for a member
	// that passes and soon fails again, and for one that is accused by many and refutes but answers few pings (see
	// docs/reference/detector.md). A longer value keeps intermittently failing members failed; a shorter one lets
	// subscribers see them flap. Default 30 s, at most 1 hour; a negative value disables it.
	Probation time.Duration

	// ProbeInterval is memberlist's probe interval. A witness probes a given suspect at most once per interval. Default
	// 1 s, at most 10 years.
	ProbeInterval time.Duration

	// ProbeTimeout is how long the owner waits for an ack. A verdict also requires that this node's own final probe
	// goes unanswered. That probe starts ProbeTimeout before the verdict is due, or earlier if it waits for late acks.
	// Default 500 ms, at most 10 years.
	ProbeTimeout time.Duration

	// EngineTimeout is memberlist's shortest suspicion timeout in a cluster of up to ten members. In larger clusters it
	// grows with log10 of the size. Default 4 s, at most 10 years.
	EngineTimeout time.Duration
}

const (
	maxWitnesses = 16
	maxControls  = 8

	// defaultLapse replaces a Config.SuspicionLapse of 0 when verdicts are enabled, because suspicions must then
	// expire.
	defaultLapse = 2 * time.Minute
)

// withDefaults fills in the zero fields. For those that are settings, agents pass the defaults of gossip/settings.go.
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

// grown scales a memberlist timeout, given for up to ten members, to the cluster size.
func grown(d time.Duration, members int) time.Duration {
	return time.Duration(float64(d) * max(1, math.Log10(float64(members))))
}
