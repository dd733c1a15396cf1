package membership

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"heartbeat/membership/internal/reason"

	"github.com/cockroachdb/datadriven"
)

var epoch = time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)

// TestTranscripts plays every testdata/*.txt against a core. `go test -rewrite` rewrites
// what they expect. Commands, one to a line, or several as the input of `do` or of `given`, which hides their output:
//
//	new self=n1 [stable=30s lapse=0s longest=30s failed=72h left=24h max=N journal=N total=N degraded=N]
//	    [verdicts witnesses=N quorum=N controls=N patience=2s restart=0s most=1m probe=1s engine=4s grows]
//	join|update NAME [inc=N addr=IP:PORT|none tags=(k=v, ...)] [removes]
//	accuse NAME inc=N by=NAME [via=inbound|outbound]
//	testify NAME inc=N by=NAME[,NAME...] [hearer=NAME] [age=D] [refused[=(NAME, ...)]] [accepted=NAME] [for=ASKER]
//	probed NAME inc=N [last] [early] [answered] [refused] [controls=ANSWERED/ASKED]
//	checked NAME inc=N [answered]
//	heard NAME [inc=N by=NAME]
//	patient NAME answers=ANSWERS/PINGS [controls=ANSWERED/ASKED]
//	doubt NAME by=WITNESS
//	route NAME [via=NAME]
//	refute|failed|left|accepted NAME [inc=N]
//	force NAME [inc=N by=NAME] [prune]
//	record NAME state=failed|left [inc=N age=D addr= tags= by=NAME] [forced] [pruned]
//	conflict NAME ours=IP:PORT theirs=IP:PORT [moved]
//	silent|answering names=(NAME, ...)
//	outdated [hearsay=(NAME, ...) contested=(NAME, ...)]; verified NAME [answered|postponed]; hearsay
//	congested yes|no; reached NAME; missing: the members that keep the rounds going, and the rounds against each
//	run +D [probes=silent|answered|refused|deaf|postponed]
//	    [roll=none|silent|stalled|present upto=N [unmarked=N] [differs] [late]]
//	covers: whether the round replaces the isolation check; replaces: whether it replaces accusations
//	inherit names=(NAME, ...) [stopped=(NAME, ...)] [saved|routine] [removals=(NAME:EPOCH:STEP, ...)] [removes]
//	await names=(NAME, ...) [new=(NAME, ...)]
//	removals list=(NAME:EPOCH:STEP, ...) [saved]; saved list=(NAME:EPOCH:STEP, ...) by=(NAME, ...)
//	lacks names=(NAME, ...); knows NAME: whether it takes part in removals, and whether all do; slow yes|no
//	expected NAME [not]; confirm names=(NAME, ...); readmission [names=(ABSENT, ...) unaware=(NAME, ...)]
//	majority: whether this side may act, the stable view, and whether the core has asked for a save since the last time
//	health score=N
//	tick [+D]
//	view, journal [NAME], records, wake, ignored, tally
//	members N [inc=N] [rolls] [removes]: n1 to nN join, and a minute passes
//	witnesses NAME inc=N: who would be chosen, and who might be by another view
//	case NAME: the evidence against it, and its timeout
//	each FROM TO COMMAND[; COMMAND...]: in a block, repeats the commands with $ as the counter, and counts effects
//
// Every command takes at=+D: the clock advances by D before it. Times in the output count
// from the start. `do WORDS` shows only the lines that contain the words.
func TestTranscripts(t *testing.T) {
	paths, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no transcripts: %v", err)
	}
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			p := &player{}
			datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
				switch d.Cmd {
				case "do":
					var words []string
					for _, arg := range d.CmdArgs {
						words = append(words, arg.Key)
					}
					return matching(p.playAll(t, d.Input), words)
				case "given":
					p.playAll(t, d.Input)
					return "ok\n"
				}
				return p.play(t, d.Cmd, d.CmdArgs)
			})
		})
	}
}

// player holds the core of one transcript.
type player struct {
	core   *Core
	now    time.Time
	probes []Probe // that run has not ended
	saves  bool    // a Save since the last command majority
}

func (p *player) playAll(t *testing.T, lines string) string {
	t.Helper()
	var out strings.Builder
	for line := range strings.Lines(lines) {
		if strings.HasPrefix(line, "each ") {
			out.WriteString(p.playEach(t, line))
			continue
		}
		cmd, args, err := datadriven.ParseLine(line)
		if err != nil {
			t.Fatal(err)
		}
		out.WriteString(strings.TrimPrefix(p.play(t, cmd, args), "nothing\n"))
	}
	if out.Len() == 0 {
		return "nothing\n"
	}
	return out.String()
}

// playEach repeats commands, and counts the lines of their output by the first word after the time.
func (p *player) playEach(t *testing.T, line string) string {
	t.Helper()
	var from, to int
	if _, err := fmt.Sscanf(line, "each %d %d", &from, &to); err != nil {
		t.Fatal(err)
	}
	commands, counts := strings.ReplaceAll(strings.SplitN(line, " ", 4)[3], "; ", "\n"), map[string]int{}
	for i := from; i <= to; i++ {
		for effect := range strings.Lines(p.playAll(t, strings.ReplaceAll(commands, "$", strconv.Itoa(i)))) {
			words := strings.Fields(effect)
			if effect[0] == '+' {
				words = words[1:]
			}
			counts[words[0]]++
		}
	}
	return fmt.Sprintln(strings.TrimPrefix(fmt.Sprint(counts), "map"))
}

func (p *player) play(t *testing.T, cmd string, list []datadriven.CmdArg) string {
	t.Helper()
	a := newArguments(t, cmd, list)
	if cmd == "new" {
		*p = player{now: epoch}
		var err error
		p.core, err = New(a.config(), p.now)
		a.done()
		if err != nil {
			return err.Error() + "\n"
		}
		return "ok\n"
	}
	p.now = p.now.Add(a.duration("at"))
	switch cmd {
	case "run":
		return p.run(a)
	case "missing":
		a.done()
		return p.missing()
	case "replaces":
		return fmt.Sprintln("replaces", p.core.Pressure().RollReplacesGossip)
	case "covers":
		a.done()
		return fmt.Sprintln("covers", p.core.Pressure().RollCoversAll)
	case "majority":
		a.done()
		return p.majority()
	case "readmission":
		return p.readmission(a)
	case "confirm":
		names, _ := a.take("names")
		a.done()
		return fmt.Sprintln("confirmed", p.core.MajorityWith(names))
	case "lacks":
		lacks := p.core.Lacks(a.hashes("names"))
		a.done()
		return fmt.Sprintln("lacks", lacks)
	case "knows":
		a.done()
		return fmt.Sprintln("knows", p.core.KnowsRemovals(a.name), "all", p.core.AllKnowRemovals())
	case "hearsay":
		a.done()
		return fmt.Sprintln(slices.Sorted(maps.Keys(p.core.Hearsay())))
	case "view":
		a.done()
		return formatView(p.core.View(p.now))
	case "journal":
		a.done()
		return formatJournal(p.core.Journal(a.name))
	case "records":
		a.done()
		return formatRecords(p.core.Records(p.now))
	case "wake":
		a.done()
		if at, ok := p.core.NextWake(); ok {
			return offset(at) + "\n"
		}
		return "never\n"
	case "ignored":
		a.done()
		return fmt.Sprintln(p.core.Ignored())
	case "tally":
		a.done()
		return fmt.Sprintf("%+v\n", p.core.Tally())
	case "case":
		a.done()
		c, _ := p.core.Case(a.name)
		return fmt.Sprintf("%s inc=%d accusers=%v testified=%v majority=%v timeout=%v%s\n",
			a.name, c.Incarnation, c.Accusers, c.Testified, c.Majority, c.Patience.Round(10*time.Millisecond),
			formatExtension(c.Extension))
	case "members":
		p.joinAll(a)
		a.done()
		return "ok\n"
	case "witnesses":
		out := formatPanel(p.core, a.name, a.inc())
		a.done()
		return out
	case "tick":
		if a.name != "" {
			d, err := time.ParseDuration(a.name)
			if err != nil {
				t.Fatal(err)
			}
			p.now = p.now.Add(d)
		}
	}
	in := a.input(cmd, p.now)
	a.done()
	return p.step(in)
}

// joinAll lets n1 to nN join at once, and become stable.
func (p *player) joinAll(a *arguments) {
	n, err := strconv.Atoi(a.name)
	if err != nil {
		a.t.Fatal(err)
	}
	inc, rolls, removes := a.inc(), a.flag("rolls"), a.flag("removes")
	for i := range n {
		p.core.Step(p.now, Joined{Name: fmt.Sprint("n", i+1), Incarnation: inc, Rolls: rolls, KnowsRemovals: removes,
			Addr: netip.MustParseAddrPort(fmt.Sprintf("10.0.%d.%d:7946", (i+1)/256, (i+1)%256))})
	}
	p.now = p.now.Add(time.Minute)
	p.core.Step(p.now, Tick{})
}

// formatPanel tells the members in the order of their lots: witnesses, those that another
// view may have chosen, and how many others there are.
func formatPanel(c *Core, subject string, inc uint32) string {
	r := c.table.get(subject)
	p := c.panel(r, inc)
	var witnesses, plausible []string
	others := 0
	rows := slices.Clone(c.table.rows)
	slices.SortFunc(rows, func(a, b *row) int { return cmp.Compare(lot(p.seed, a), lot(p.seed, b)) })
	for _, m := range rows {
		switch l := lot(p.seed, m); {
		case m.fact.state != Alive || m == r:
		case slices.Contains(p.witnesses, m):
			witnesses = append(witnesses, m.fact.name)
		case l <= p.plausible:
			plausible = append(plausible, m.fact.name)
		default:
			others++
		}
	}
	return fmt.Sprintf("witnesses %v, plausible %v, %d others; quorum %d, majority %v\n",
		witnesses, plausible, others, p.needs, p.standing == majority)
}

// arguments are those of one command; every one must be used.
type arguments struct {
	t      *testing.T
	cmd    string
	name   string
	values map[string][]string
}

func newArguments(t *testing.T, cmd string, list []datadriven.CmdArg) *arguments {
	t.Helper()
	a := &arguments{t: t, cmd: cmd, values: make(map[string][]string)}
	for i, arg := range list {
		if i == 0 && len(arg.Vals) == 0 && arg.Key != "prune" && arg.Key != "verdicts" {
			a.name = arg.Key
			continue
		}
		a.values[arg.Key] = arg.Vals
	}
	return a
}

func (a *arguments) done() {
	a.t.Helper()
	if len(a.values) > 0 {
		a.t.Fatalf("%s %s: unknown arguments %v", a.cmd, a.name, slices.Sorted(maps.Keys(a.values)))
	}
}

func (a *arguments) take(key string) ([]string, bool) {
	v, ok := a.values[key]
	delete(a.values, key)
	return v, ok
}

func (a *arguments) config() Config {
	cfg := Config{Self: a.text("self", ""), StableAfter: a.duration("stable"),
		SuspicionLapse: a.duration("lapse"), LongestSuspicion: a.duration("longest"), FailedRetention: a.duration("failed"),
		LeftRetention: a.duration("left"), MaxMembers: a.number("max"),
		JournalPerMember: a.number("journal"), JournalTotal: a.number("total"),
		DegradedScore: a.number("degraded")}
	if a.flag("verdicts") {
		cfg.Verdicts = &Verdicts{Witnesses: a.number("witnesses"), Quorum: a.number("quorum"),
			Controls: a.number("controls"), Patience: a.duration("patience"), PatienceMax: a.duration("most"), Silence: a.duration("silence"), Restart: a.duration("restart"),
			ProbeInterval: a.duration("probe"), EngineTimeout: a.duration("engine"), SilenceGrows: a.flag("grows"),
			Probation: a.duration("probation"), Stall: a.duration("stall")}
	}
	return cfg
}

func (a *arguments) flag(key string) bool {
	_, ok := a.take(key)
	return ok
}

func (a *arguments) text(key, missing string) string {
	v, ok := a.take(key)
	if !ok {
		return missing
	}
	return strings.Join(v, ",")
}

func (a *arguments) number(key string) int {
	a.t.Helper()
	n, err := strconv.Atoi(a.text(key, "0"))
	if err != nil {
		a.t.Fatal(err)
	}
	return n
}

func (a *arguments) inc() uint32 { return uint32(a.number("inc")) }

func (a *arguments) duration(key string) time.Duration {
	a.t.Helper()
	d, err := time.ParseDuration(a.text(key, "0s"))
	if err != nil {
		a.t.Fatal(err)
	}
	return d
}

// addr makes n7 listen on 10.0.0.7:7946 unless something else, or none, is said.
func (a *arguments) addr(key string) netip.AddrPort {
	a.t.Helper()
	s := a.text(key, "10.0.0."+strings.TrimPrefix(a.name, "n")+":7946")
	if s == "none" {
		return netip.AddrPort{}
	}
	addr, err := netip.ParseAddrPort(s)
	if err != nil {
		a.t.Fatal(err)
	}
	return addr
}

func (a *arguments) tags() map[string]string {
	v, _ := a.take("tags")
	tags := make(map[string]string)
	for _, pair := range v {
		key, value, _ := strings.Cut(pair, "=")
		tags[key] = value
	}
	return tags
}

func (a *arguments) input(cmd string, now time.Time) Input {
	a.t.Helper()
	switch cmd {
	case "join":
		return Joined{Name: a.name, Addr: a.addr("addr"), Tags: a.tags(), Incarnation: a.inc(), Life: uint32(a.number("life")),
			KnowsRemovals: a.flag("removes")}
	case "update":
		return Updated{Name: a.name, Addr: a.addr("addr"), Tags: a.tags(), Incarnation: a.inc(), Life: uint32(a.number("life")),
			KnowsRemovals: a.flag("removes")}
	case "accuse":
		var via Source
		if err := via.UnmarshalText([]byte(a.text("via", "inbound"))); err != nil {
			a.t.Fatal(err)
		}
		return Accused{Subject: a.name, Incarnation: a.inc(), Accuser: a.text("by", ""), Source: via}
	case "testify":
		in := testimonies(a.name, a.inc(), strings.Split(a.text("by", ""), ",")...)
		in.Age = a.duration("age")
		if hearer := a.text("hearer", ""); hearer != "" {
			in.Hearers = []string{hearer}
		}
		in.Asker, in.AcceptedFrom = a.text("for", ""), a.text("accepted", "")
		if refused, ok := a.take("refused"); ok {
			for _, witness := range in.Witnesses {
				in.Refused = append(in.Refused, len(refused) == 0 || slices.Contains(refused, witness))
			}
		}
		return in
	case "silent":
		names, _ := a.take("names")
		return RollCall{Silent: names}
	case "answering":
		names, _ := a.take("names")
		return RollCall{Answering: names}
	case "probed":
		in := Probed{Subject: a.name, Incarnation: a.inc(), Answered: a.flag("answered"), Last: a.flag("last"), Early: a.flag("early"), Refused: a.flag("refused")}
		if text := a.text("controls", ""); text != "" {
			if _, err := fmt.Sscanf(text, "%d/%d", &in.ControlsAnswered, &in.ControlsAsked); err != nil {
				a.t.Fatal(err)
			}
		}
		return in
	case "heard":
		told := testimonies(a.name, a.inc())
		if before := a.duration("before"); before > 0 {
			told.Before = before
			return told
		}
		if by := a.text("by", ""); by != "" {
			told.Hearers = []string{by}
			return told
		}
		in := Heard{Subject: a.name}
		if ago := a.duration("ago"); ago > 0 {
			in.At = now.Add(-ago)
		}
		return in
	case "checked":
		return Checked{Subject: a.name, Incarnation: a.inc(), Answered: a.flag("answered")}
	case "accepted":
		return Accepted{Subject: a.name, Incarnation: a.inc()}
	case "patient":
		in := PatientlyProbed{Subject: a.name, Late: a.number("late")}
		if _, err := fmt.Sscanf(a.text("controls", "3/3"), "%d/%d", &in.ControlsAnswered, &in.ControlsAsked); err != nil {
			a.t.Fatal(err)
		}
		if _, err := fmt.Sscanf(a.text("answers", ""), "%d/%d", &in.Answers, &in.Pings); err != nil {
			a.t.Fatal(err)
		}
		return in
	case "doubt":
		doubt := Doubt{Subject: a.name, Witness: a.text("by", ""), Pings: 16, Answers: 3}
		if a.flag("unanswered") {
			doubt.Answers = 0
		}
		return doubt
	case "route":
		return Routed{Subject: a.name, Via: a.text("via", "")}
	case "refute":
		return Refuted{Subject: a.name, Incarnation: a.inc()}
	case "failed":
		return EngineFailed{Name: a.name, Incarnation: a.inc()}
	case "left":
		return EngineLeft{Name: a.name, Incarnation: a.inc()}
	case "force":
		return ForcedOut{Subject: a.name, Incarnation: a.inc(), By: a.text("by", "n1"), Prune: a.flag("prune")}
	case "record":
		var state State
		if err := state.UnmarshalText([]byte(a.text("state", ""))); err != nil {
			a.t.Fatal(err)
		}
		return Record{Name: a.name, Addr: a.addr("addr"), Tags: a.tags(), Incarnation: a.inc(), State: state,
			Age: a.duration("age"), ForcedOut: a.flag("forced"), Pruned: a.flag("pruned"), By: a.text("by", "")}
	case "conflict":
		return Conflict{Name: a.name, Ours: a.addr("ours"), Theirs: a.addr("theirs"), Moved: a.flag("moved")}
	case "outdated":
		hearsay, _ := a.take("hearsay")
		contested, _ := a.take("contested")
		return Outdated{hearsay, contested}
	case "verified":
		return Verified{Subject: a.name, Answered: a.flag("answered"), Postponed: a.flag("postponed")}
	case "inherit":
		stopped, _ := a.take("stopped")
		return Inherited{Stable: a.hashes("names"), Stopped: stopped, Saved: a.flag("saved"), Routine: a.flag("routine"),
			Removals: a.removals("removals"), AllKnowRemovals: a.flag("removes")}
	case "removals":
		return Removals{List: a.removals("list"), Saved: a.flag("saved")}
	case "saved":
		by, _ := a.take("by")
		return ProposalSaved{Removals: a.removals("list"), By: by}
	case "await":
		return a.awaited()
	case "expected":
		return Expected{Name: a.name, Back: !a.flag("not")}
	case "congested":
		return Congested{a.name == "yes"}
	case "slow":
		return Slow{a.name == "yes"}
	case "reached":
		return Reached{a.name}
	case "health":
		return Health{Score: a.number("score")}
	case "tick":
		return Tick{}
	}
	a.t.Fatalf("unknown command %q", cmd)
	return nil
}

// testimonies are those of the witnesses, and nothing else.
func testimonies(subject string, inc uint32, witnesses ...string) Testified {
	return Testified{Findings{Subject: subject, Incarnation: inc, Witnesses: witnesses, Before: -1}}
}

// offset writes a time as seconds, minutes and hours since the start, signed.
func offset(at time.Time) string {
	if at.Before(epoch) {
		return at.Sub(epoch).String()
	}
	return "+" + at.Sub(epoch).String()
}

func formatEffects(effects []Effect) string {
	if len(effects) == 0 {
		return "nothing\n"
	}
	var out strings.Builder
	for _, e := range effects {
		switch e := e.(type) {
		case Probe:
			var controls []string
			for _, c := range e.Controls {
				controls = append(controls, c.Name)
			}
			fmt.Fprintf(&out, "probe %s at %v inc=%d with %s%v%s%s%s\n", e.Subject.Name, e.Subject.Addr, e.Incarnation,
				map[bool]string{true: "any of "}[e.AnyControl], controls,
				map[bool]string{true: " without TCP"}[!e.Connect && len(controls) > 0],
				map[bool]string{true: " for the last time"}[e.Last], map[bool]string{true: fmt.Sprintf(", %v of late answers", e.Wait)}[e.Wait > 0])
			continue
		case Testify:
			var refused []string
			for i, w := range e.Witnesses {
				if e.Refused[i] {
					refused = append(refused, w)
				}
			}
			fmt.Fprintf(&out, "%s that %s inc=%d, accused %v ago, did not answer %s%s%s%s%s%s\n", map[bool]string{false: "broadcast", true: "tell"}[e.Quietly],
				e.Subject, e.Incarnation, e.Age, cmp.Or(reason.List(e.Witnesses), "anybody yet"),
				map[bool]string{true: fmt.Sprintf("; refused to %s", reason.List(refused))}[len(refused) > 0],
				map[bool]string{true: fmt.Sprintf("; heard by %s", reason.List(e.Hearers))}[len(e.Hearers) > 0],
				map[bool]string{true: fmt.Sprintf("; heard of %v before", e.Before)}[e.Before >= 0],
				map[bool]string{true: fmt.Sprintf("; at once to %s", reason.List(targetNames(e.To)))}[len(e.To) > 0],
				map[bool]string{true: "; who knows more?"}[e.Asker != ""])
			continue
		case Summon:
			fmt.Fprintf(&out, "tell %s at once that %s inc=%d is accused\n", reason.List(targetNames(e.To)), e.Subject, e.Incarnation)
			continue
		case Confirm:
			fmt.Fprintf(&out, "confirm %s inc=%d\n", e.Subject, e.Incarnation)
			continue
		case GiveUp:
			fmt.Fprintf(&out, "give up %s inc=%d\n", e.Subject, e.Incarnation)
			continue
		case Reconcile:
			fmt.Fprintf(&out, "exchange state with %s at %v\n", e.Subject.Name, e.Subject.Addr)
			continue
		case PatientProbe:
			fmt.Fprintf(&out, "look at %s at %v patiently, with %d controls\n", e.Subject.Name, e.Subject.Addr, len(e.Controls))
			continue
		case ProbationBegan:
			fmt.Fprintf(&out, "%s is on probation until +%v\n", e.Subject, e.Until.Sub(epoch))
			continue
		case RouteChanged:
			fmt.Fprintf(&out, "%s is reached via %q\n", e.Subject, e.Via)
			continue
		case Doubt:
			fmt.Fprintf(&out, "tell all that %s answered %d of %d pings\n", e.Subject, e.Answers, e.Pings)
			continue
		case Check:
			fmt.Fprintf(&out, "check %s inc=%d\n", e.Subject.Name, e.Incarnation)
			continue
		case Reachability:
			fmt.Fprintf(&out, "%s unreachable=%v: %s\n", e.Member.Name, e.Member.Unreachable, e.Reason)
			continue
		case Verify:
			fmt.Fprintf(&out, "verify %s\n", e.Subject.Name)
			continue
		case Listen:
			fmt.Fprintf(&out, "listen for %s\n", e.Subject.Name)
			continue
		case SendRoll:
			fmt.Fprintf(&out, "send the roll to %v\n", targetNames(e.To))
			continue
		case Evict:
			fmt.Fprintf(&out, "evict %s\n", e.Subject)
			continue
		case Restore:
			fmt.Fprintf(&out, "restore %s\n", e.Subject)
			continue
		case Proposal:
			fmt.Fprintln(&out, "propose", formatRemovals(e.Removals))
			continue
		case Save:
			out.WriteString("save\n")
			continue
		case Refute:
			fmt.Fprintf(&out, "refute inc=%d, said by %s\n", e.Incarnation, e.Witness)
			continue
		}
		c := e.(Changed).Change
		fmt.Fprintf(&out, "%s %v", offset(c.At), c.Kind)
		if c.Kind == ChangeCondition {
			fmt.Fprintf(&out, " %v: %s\n", c.Condition, c.Reason)
			continue
		}
		fmt.Fprintf(&out, " %s %v->%v inc=%d", c.Member.Name, c.Before, c.Member.State, c.Member.Incarnation)
		if len(c.By) > 0 {
			fmt.Fprintf(&out, " by=%s", strings.Join(c.By, ","))
		}
		fmt.Fprintf(&out, ": %s\n", c.Reason)
	}
	return out.String()
}

func targetNames(targets []Target) []string {
	names := make([]string, len(targets))
	for i, t := range targets {
		names[i] = t.Name
	}
	return names
}

func formatView(v *View) string {
	var out strings.Builder
	fmt.Fprintf(&out, "%v", v.Condition())
	for _, s := range []State{Alive, Suspect, Failed, Left} {
		if n := v.Count(s); n > 0 {
			fmt.Fprintf(&out, " %v=%d", s, n)
		}
	}
	out.WriteString("\n")
	for m := range v.All() {
		fmt.Fprintf(&out, "%s %v inc=%d %v since=%s", m.Name, m.State, m.Incarnation, m.Addr, offset(m.Since))
		if !m.FirstSeen.Equal(m.Since) {
			fmt.Fprintf(&out, " first=%s", offset(m.FirstSeen))
		}
		for _, key := range slices.Sorted(maps.Keys(m.Tags)) {
			fmt.Fprintf(&out, " %s=%s", key, m.Tags[key])
		}
		if m.ForcedOut {
			out.WriteString(" forced-out")
		}
		if m.Unreachable {
			out.WriteString(" unreachable")
		}
		if end := v.ProbationEnd(m.Name); !end.IsZero() {
			fmt.Fprintf(&out, " probation-end=+%v", end.Sub(epoch))
		}
		if m.Via != "" {
			out.WriteString(" via=" + m.Via)
		}
		if m.Local {
			out.WriteString(" local")
		}
		out.WriteString("\n")
	}
	return out.String()
}

func formatJournal(entries []Entry) string {
	if len(entries) == 0 {
		return "empty\n"
	}
	var out strings.Builder
	for _, e := range entries {
		fmt.Fprintf(&out, "%s %s %v inc=%d by=%s via=%v", offset(e.At), e.Subject, e.Kind, e.Incarnation, e.By, e.Via)
		if e.Note != "" {
			fmt.Fprintf(&out, ": %s", e.Note)
		}
		out.WriteString(formatExtension(e.Extension) + "\n")
	}
	return out.String()
}

func formatExtension(extension string) string {
	if extension == "" {
		return ""
	}
	return " extension=" + extension
}

func formatRecords(records []Record) string {
	if len(records) == 0 {
		return "none\n"
	}
	var out strings.Builder
	for _, r := range records {
		fmt.Fprintf(&out, "%s %v inc=%d age=%v", r.Name, r.State, r.Incarnation, r.Age)
		if r.ForcedOut {
			out.WriteString(" forced-out")
		}
		if r.Pruned {
			out.WriteString(" pruned")
		}
		out.WriteString("\n")
	}
	return out.String()
}
