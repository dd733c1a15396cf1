package membership

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"heartbeat/membership/internal/roll"
)

// step feeds the core, and remembers the probes that it asks for.
func (p *player) step(in Input) string {
	effects := p.core.Step(p.now, in)
	if err := p.core.checkInvariants(); err != nil {
		panic(err) // the command `given` would hide any output
	}
	for _, e := range effects {
		if probe, ok := e.(Probe); ok {
			p.probes = append(p.probes, probe)
		}
	}
	others := slices.DeleteFunc(slices.Clone(effects), func(e Effect) bool { _, ok := e.(Save); return ok })
	p.saves = p.saves || len(others) < len(effects)
	return formatEffects(others)
}

// run plays the owner and the peers for a while. Timers fire on time. Every half second, the probes end as the argument
// probes says, and a peer sends its roll if the argument roll gives the mark of the members n2 to n<upto>. With
// late, that roll is of the previous round, and with fresh of a new event.
func (p *player) run(a *arguments) string {
	span, err := time.ParseDuration(a.name)
	if err != nil {
		a.t.Fatal(err)
	}
	result, mark, upTo, differs := a.text("probes", ""), a.text("roll", ""), a.number("upto"), a.flag("differs")
	late, unmarked := a.flag("late"), a.number("unmarked")
	fresh := a.flag("fresh")
	a.done()
	var out strings.Builder
	feed := func(in Input) {
		for line := range strings.Lines(strings.TrimPrefix(p.step(in), "nothing\n")) {
			if line[0] != '+' {
				out.WriteString(offset(p.now) + " ")
			}
			out.WriteString(line)
		}
	}
	for end := p.now.Add(span); p.now.Before(end); {
		next, ended := p.now.Add(time.Second/2), len(p.probes)
		for wake, ok := p.core.NextWake(); ok && wake.Before(next); wake, ok = p.core.NextWake() {
			p.now = slices.MaxFunc([]time.Time{p.now, wake}, time.Time.Compare)
			feed(Tick{})
		}
		p.now = next
		feed(Tick{})
		if mark != "" && p.core.rounds.open != nil {
			number := p.core.rounds.latest
			if late {
				number -= number.Next() - number
			}
			if fresh {
				number = number.Fresh(len(p.core.rounds.open.roster))
			}
			feed(p.page(number, mark, upTo, unmarked, differs))
		}
		for ; result != "" && ended > 0; ended-- {
			feed(resultOf(p.probes[0], result))
			p.probes = p.probes[1:]
		}
	}
	return out.String()
}

func resultOf(e Probe, result string) Probed {
	in := Probed{
		Subject: e.Subject.Name, Incarnation: e.Incarnation, Last: e.Last, ControlsAsked: len(e.Controls),
		Answered: result == "answered", Refused: result == "refused", Postponed: result == "postponed",
	}
	if result != "deaf" {
		in.ControlsAnswered = in.ControlsAsked
	}
	return in
}

// page has the members beyond n<upTo> as present, except those up to n<unmarked>. With differs, its sender knows other
// processes.
func (p *player) page(round roll.Round, mark string, upTo, unmarked int, differs bool) RollReceived {
	roster := p.core.rounds.open.roster
	var processes []roll.Process
	for _, r := range roster {
		processes = append(processes, roll.Process{Hash: r.hash, Life: r.life})
	}
	if differs {
		processes[0].Life++
	}
	sheet := roll.NewSheet(round, processes)
	for i, r := range roster {
		var number int
		fmt.Sscanf(r.fact.name, "n%d", &number)
		if upTo < number && number <= unmarked {
			continue
		}
		if number > upTo {
			sheet.Raise(i, roll.Present)
		}
		sheet.Raise(i, roll.Mark(slices.Index([]string{"none", "silent", "stalled", "present"}, mark)))
	}
	return RollReceived{sheet.Pages(fmt.Sprint("n", len(roster)), 1200)[0]}
}

// matching returns the lines of a block's output that contain the words, or all lines without any.
func matching(output string, words []string) string {
	pattern := regexp.MustCompile(`(^| )` + regexp.QuoteMeta(strings.Join(words, " ")) + `\b`)
	var out strings.Builder
	for line := range strings.Lines(output) {
		if len(words) == 0 || pattern.MatchString(line) {
			out.WriteString(line)
		}
	}
	if out.Len() == 0 {
		return "nothing\n"
	}
	return out.String()
}

func (p *player) missing() string {
	rounds := map[string]int{}
	for r, a := range p.core.rounds.missing {
		rounds[r.fact.name] = a.rounds
	}
	return fmt.Sprintln("missing", strings.TrimPrefix(fmt.Sprint(rounds), "map"))
}
