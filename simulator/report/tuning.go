package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"heartbeat/simulator/oracle"
	"heartbeat/simulator/oracle/result"
	"heartbeat/simulator/scenario"
)

// TerminalTuning writes each arm's settings, what they gain and cost, and how sure that is.
func TerminalTuning(w io.Writer, t *result.Tuning, opts Options) error {
	s := newSheet(opts)
	for i := range t.Arms {
		a := &t.Arms[i]
		if i > 0 {
			s.line()
		}
		b := tunedBanner(a)
		if len(t.Arms) > 1 {
			b.Text = a.Label + ": " + b.Text
		}
		s.headline(b)
		if lines := settingLines(a); len(lines) > 0 {
			s.line()
			s.words(0, nil, settingsTitle(a))
			for _, line := range lines {
				s.line("  ", line)
			}
		}
		if table := tunedTable(a); table != nil {
			s.line()
			s.table(table)
		}
		if text := evidenceText(a); text != "" {
			s.line()
			s.words(0, nil, text)
		}
		for _, note := range a.Notes {
			s.words(0, &styleWarn, note)
		}
		if a.Gate != "" {
			s.line("Gate them in CI:")
			s.line("  ", clean(a.Gate))
		}
	}
	return s.flush(w)
}

func tunedBanner(a *result.TunedArm) *banner {
	switch a.Outcome {
	case result.TunePassed:
		return &banner{Kind: "good", Word: "holds", Text: "The settings cause no wrong verdict, and miss no expectation"}
	case result.TuneFailed:
		return &banner{Kind: "bad", Word: "does not hold", Text: capitalized(a.Obstacle)}
	case result.TuneNone:
		return &banner{Kind: "bad", Word: "no setting helps", Text: capitalized(a.Obstacle)}
	case result.TuneKeep:
		return &banner{Kind: "good", Word: "no change", Text: "The current settings are right: no safe ones are clearly faster"}
	case result.TuneUnconfirmed:
		return &banner{Kind: "warn", Word: "partial", Text: "Interrupted before any settings were confirmed"}
	}
	if a.After == nil {
		return &banner{Kind: "warn", Word: "partial", Text: "Interrupted before the confirmed settings were measured"}
	}
	name, before, after := "A dead host", a.Before.DeadHost, a.After.DeadHost
	if ratio(before, after) < ratio(a.Before.Hung, a.After.Hung) && ratio(before, after) < 1.1 {
		name, before, after = "A hung process", a.Before.Hung, a.After.Hung
	}
	text := fmt.Sprintf("%s is failed after %s instead of %s", name, span(after), span(before))
	switch {
	case after.Never():
		text = name + " was not failed before the runs ended"
	case before.Never():
		text = fmt.Sprintf("%s is now failed after %s", name, span(after))
	}
	switch {
	case after < before:
		return &banner{Kind: "good", Word: "faster", Text: text + ", with no wrong verdict"}
	case a.Before.Wrong > 0:
		return &banner{Kind: "warn", Word: "slower", Text: text + ", which prevents " + many(a.Before.Wrong, "wrong verdict")}
	}
	return &banner{Kind: "warn", Word: "slower", Text: text + ", with a margin for fresh seeds and longer faults"}
}

// ratio is the larger of two times divided by the smaller.
func ratio(a, b oracle.Number) oracle.Number { return max(a, b) / min(a, b) }

func tunedTime(n oracle.Number) string {
	if n.Never() {
		return "no verdict"
	}
	return span(n)
}

func settingsTitle(a *result.TunedArm) string {
	switch {
	case a.Outcome == result.TuneUnconfirmed:
		return "The best settings so far, which may still be too short:"
	case a.Outcome == result.TuneNone:
		return "The search ended with these settings, which are no advice:"
	case scenario.IsLibrary(a.Detector):
		return "For memberlist.Config:"
	}
	return "For agent.yaml:"
}

// memberlistFields names the settings of a search in memberlist.Config.
var memberlistFields = map[string]string{
	"probe.interval": "ProbeInterval", "probe.timeout": "ProbeTimeout",
	"suspicion.mult": "SuspicionMult", "suspicion.max_timeout_mult": "SuspicionMaxTimeoutMult",
	"gossip.retransmit_mult": "RetransmitMult",
}

// settingLines returns the settings as lines of an agent's file or of memberlist.Config, each with its reason.
func settingLines(a *result.TunedArm) []string {
	var keys, values []string
	widest := 0
	for _, s := range a.Settings {
		key := s.Key
		if scenario.IsLibrary(a.Detector) {
			key = cmp.Or(memberlistFields[key], key)
		}
		keys = append(keys, key)
		widest = max(widest, len(lastPart(key)+s.Value))
	}
	for i, s := range a.Settings {
		comment := "no fault limits it"
		switch {
		case s.LimitedBy != "":
			comment = "limited by " + clean(s.LimitedBy)
		case strings.HasPrefix(s.Key, "probe."):
			comment = "within --packets"
		case s.Key == "suspicion.max_timeout_mult":
			comment = "waits for no confirmations"
		case s.Key == "gossip.retransmit_mult":
			comment = "repeats refutations for longer"
		}
		values = append(values, pad(s.Value, widest-len(lastPart(keys[i])))+"  # "+comment)
	}
	return NestSettings(keys, values)
}

func lastPart(key string) string { return key[strings.IndexByte(key, '.')+1:] }

// NestSettings returns the lines of an agent's file, which has no dotted keys. The keys of a section must be adjacent.
func NestSettings(keys, values []string) (lines []string) {
	open := ""
	for i, key := range keys {
		section, name, nested := strings.Cut(key, ".")
		if !nested {
			lines = append(lines, key+": "+values[i])
			continue
		}
		if section != open {
			lines, open = append(lines, section+":"), section
		}
		lines = append(lines, "  "+name+": "+values[i])
	}
	return lines
}

// tunedTable compares the current settings with the advice. It is nil if nothing was measured.
func tunedTable(a *result.TunedArm) *grid {
	if a.Before == nil {
		return nil
	}
	t := &grid{Head: []string{
		"", "dead\nhost", "\ncrash", "hung\nprocess", "wrong verdicts\nin " + many(a.Before.Runs, "run"),
		"packets/s\nidle", "packets/s\nin the scenario",
	}}
	add := func(name string, p *result.TunePoint) {
		t.add(name, tunedTime(p.DeadHost), tunedTime(p.Crash), tunedTime(p.Hung), count(p.Wrong),
			fmt.Sprintf("%.1f", p.IdlePackets), fmt.Sprintf("%.1f", p.Packets))
	}
	add("before", a.Before)
	if a.After != nil && a.Outcome != result.TuneKeep {
		add("after", a.After)
	}
	return t
}

func evidenceText(a *result.TunedArm) string {
	e := a.Evidence
	if e.Runs == 0 {
		return ""
	}
	return fmt.Sprintf("No wrong verdict in %s of such faults, also with each a quarter longer. "+
		"With 95%% confidence, such faults cause less than one in %s.", hoursText(e.Hours), hoursText(e.MeanHours))
}

func hoursText(hours oracle.Number) string {
	switch {
	case hours >= 1:
		return fmt.Sprintf("%.1f hours", hours)
	case hours*60 >= 2:
		return many(int(hours*60), "minute")
	}
	return many(int(hours*3600), "second")
}

// HTMLTuning writes a tuning as one self-contained page.
func HTMLTuning(w io.Writer, t *result.Tuning) error {
	p := &page{
		Title: t.Scenario.Name + ": tuning", Description: t.Scenario.Description, Command: t.Command,
		About: []string{fmt.Sprintf("%s of %s, in %s of CPU time", many(t.Runs, "run"), many(t.Scenario.Nodes, "node"), lasted(t.CPU))},
	}
	if c := tradeOff(t); len(c.Lines) > 0 {
		p.Sections = []section{{ID: "trade-off", Title: "Detection time against wrong verdicts", Parts: []part{p.chart("trade-off", c)}}}
	}
	var headlines []string
	p.Banner = &banner{Kind: "good"}
	for i := range t.Arms {
		a := &t.Arms[i]
		b := tunedBanner(a)
		headlines = append(headlines, clean(a.Label+": "+b.Text))
		if b.Kind != "good" && p.Banner.Kind != "bad" {
			p.Banner.Kind = b.Kind
		}
		s := section{ID: fmt.Sprint("arm-", i), Title: a.Label + ": " + b.Word, Open: true}
		if lines := settingLines(a); len(lines) > 0 {
			s.Parts = []part{{Text: settingsTitle(a)}, {Pre: strings.Join(lines, "\n")}}
		}
		s.Parts = append(s.Parts, part{Table: tunedTable(a)}, part{Text: evidenceText(a)})
		for _, note := range a.Notes {
			s.Parts = append(s.Parts, part{Text: note})
		}
		if a.Gate != "" {
			s.Parts = append(s.Parts, part{Text: "Gate them in CI:"}, part{Pre: a.Gate})
		}
		if len(a.Curve) > 0 {
			s.Parts = append(s.Parts, part{Table: curveTable(a), Fold: "The points of the curve"})
		}
		p.Sections = append(p.Sections, s)
	}
	p.Banner.Text = strings.Join(headlines, "\n")
	p.Sections = append(p.Sections, section{ID: "scenario", Title: "Scenario", Parts: []part{{Pre: t.Scenario.Words}}})
	return p.write(w)
}

func curveTable(a *result.TunedArm) *grid {
	t := &grid{Head: []string{"settings", "dead host", "wrong verdicts", "runs"}}
	for _, p := range a.Curve {
		t.add(cmp.Or(strings.Join(p.Set, " "), "the current ones"), tunedTime(p.DeadHost), count(p.Wrong), count(p.Runs))
	}
	return t
}

// tradeOff draws a curve for each arm, and marks its current settings and its advice.
func tradeOff(t *result.Tuning) chart {
	c := chart{
		Title: "Each curve scales the timeouts of one detector. Lower and further left is better.",
		X:     axis{Label: "seconds until a dead host is declared failed"}, Y: axis{Label: "runs with a wrong verdict", Percent: true},
	}
	place := func(p *result.TunePoint) point {
		return point{p.DeadHost, oracle.Number(p.WrongRuns) / oracle.Number(p.Runs)}
	}
	for i := range t.Arms {
		a := &t.Arms[i]
		line := series{Name: a.Label, Points: []point{}}
		for _, p := range a.Curve {
			if !p.DeadHost.Never() {
				line.Points = append(line.Points, place(&p))
			}
		}
		if len(line.Points) == 0 {
			continue
		}
		slices.SortStableFunc(line.Points, func(a, b point) int { return cmp.Compare(a[0], b[0]) })
		pin := func(name string, p *result.TunePoint) {
			if !p.DeadHost.Never() {
				line.Pins = append(line.Pins, pin{At: place(p), Text: a.Label + " " + name + ", " + span(p.DeadHost)})
			}
		}
		pin("before", a.Before)
		if a.Outcome == result.TuneChange {
			pin("advice", a.After)
		}
		c.Lines = append(c.Lines, line)
	}
	return c
}
