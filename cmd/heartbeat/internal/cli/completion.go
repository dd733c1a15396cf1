package cli

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"heartbeat/gossip/httpapi"
)

// completeName is the hidden verb that the shells' scripts call with the words
// typed so far; it prints one candidate a line.
const completeName = "__complete"

var shells = []string{"bash", "zsh", "fish", "powershell"}

func (a *app) completionCmd() *cli.Command {
	return &cli.Command{
		Name:      "completion",
		Usage:     "print a shell completion script",
		ArgsUsage: "SHELL",
		Description: "SHELL is bash, zsh, fish or powershell. Try it with one of:\n" +
			"  source <(heartbeat completion bash)\n" +
			"  source <(heartbeat completion zsh)\n" +
			"  heartbeat completion fish | source\n" +
			"  heartbeat completion powershell | Out-String | Invoke-Expression",
		Action: func(_ context.Context, c *cli.Command) error {
			shell := c.Args().First()
			script, ok := completionScripts[shell]
			if !ok {
				return usagef("unknown shell %q: choose one of %s", shell, strings.Join(shells, ", "))
			}
			return a.print(script)
		},
	}
}

// completeVerb answers the scripts. It succeeds when a file's name may stand there
// as well, and fails when only a candidate can.
func (a *app) completeCmd() *cli.Command {
	return &cli.Command{
		Name: completeName, Hidden: true,
		Usage:     "print completions for the last word",
		ArgsUsage: "[WORD...]",
		Description: "With --shell bash there are two words: the end of the last word, which bash is going\n" +
			"to replace, and the line up to the cursor.",
		Flags: []cli.Flag{&cli.StringFlag{Name: "shell", Usage: "format candidates for this `SHELL`: " + listedOr(shells)}},
		Action: func(ctx context.Context, c *cli.Command) error {
			words, write := c.Args().Slice(), writerFor(c.String("shell"))
			if c.String("shell") == "bash" {
				line, ok := readBashLine(words)
				if !ok {
					return nil
				}
				words, write = line.words, line.write
			}
			if len(words) == 0 {
				words = []string{""}
			}
			last := len(words) - 1
			found, files := a.candidates(ctx, words[:last], words[last])
			var b strings.Builder
			for _, candidate := range found {
				if !strings.HasPrefix(candidate, words[last]) || !typeable(candidate) {
					continue
				}
				if text, ok := write(candidate); ok {
					b.WriteString(text + "\n")
				}
			}
			if err := a.print(b.String()); err != nil || files || !c.IsSet("shell") {
				return err
			}
			return &failure{code: exitFailed, err: errors.New("no file name is valid here")}
		},
	}
}

// candidates lists what may stand after the words before, when it begins as last
// does, and tells whether a file's name may. Words that make no sense lead to no
// candidates.
func (a *app) candidates(ctx context.Context, before []string, last string) (words []string, files bool) {
	inv := &invocation{}
	for i := 0; i < len(before); i++ {
		word := before[i]
		if word == "--" {
			inv.args = append(inv.args, before[i+1:]...)
			return a.arguments(ctx, inv)
		}
		if len(word) < 2 || word[0] != '-' {
			if a.parseWord(inv, word) != nil {
				return nil, false
			}
			continue
		}
		if i == len(before)-1 && a.wantsValue(inv, word) {
			return a.values(inv, word, last)
		}
		used, err := a.parseFlag(inv, word, before[i+1:])
		if err != nil {
			return nil, false
		}
		i += used
	}
	flag, value, hasValue := strings.Cut(last, "=")
	switch {
	case strings.HasPrefix(last, "-") && hasValue && a.wantsValue(inv, flag):
		words, files = a.values(inv, flag, value)
		for i := range words {
			words[i] = flag + "=" + words[i]
		}
		return words, files
	case strings.HasPrefix(last, "-"):
		return a.flagNames(inv), false
	}
	words, files = a.arguments(ctx, inv)
	// It would be taken for a flag.
	return slices.DeleteFunc(words, func(w string) bool { return strings.HasPrefix(w, "-") }), files
}

func (a *app) wantsValue(inv *invocation, word string) bool {
	if strings.Contains(word, "=") {
		return false
	}
	f, _ := inv.lookupFlag(a.root.Flags, strings.TrimLeft(word, "-"))
	return f != nil && f.TakesValue()
}

// values lists the choices of a flag, of whose value something may be typed.
func (a *app) values(inv *invocation, word, typed string) (words []string, files bool) {
	f, _ := inv.lookupFlag(a.root.Flags, strings.TrimLeft(word, "-"))
	placeholder, _ := unquote(f.GetUsage())
	_, list, found := strings.Cut(f.GetUsage(), ": ")
	switch {
	case f.Names()[0] == "state":
		return states(), false
	case f.Names()[0] == "engine":
		for _, e := range engines {
			words = append(words, e.name)
		}
		return words, false
	case found && slices.Contains([]string{"format", "level", "profile", "bits", "log-level", "log-format", "only"}, f.Names()[0]):
		list = list[strings.LastIndex(list, ": ")+1:] // of a setting, its own help stands before
		return strings.FieldsFunc(strings.ReplaceAll(list, " or ", ","), func(r rune) bool { return r == ',' || r == ' ' }), false
	}
	return nil, namesFile(placeholder) || strings.HasPrefix(typed, "unix:")
}

// namesFile tells whether a file's name can stand for the placeholder of a flag or
// an argument.
func namesFile(placeholder string) bool {
	return slices.ContainsFunc([]string{"FILE", "DIR", "TRACE", scenarioArg, "COMMAND"}, func(s string) bool { return strings.Contains(placeholder, s) })
}

func (a *app) flagNames(inv *invocation) []string {
	flags := slices.Clone(a.root.Flags)
	if c := inv.command(); c != nil {
		flags = slices.DeleteFunc(flags, func(f cli.Flag) bool { return !takesGlobal(inv.path[0], f.Names()[0]) })
		flags = append(flags, c.Flags...)
	}
	names := []string{"--help"}
	for _, f := range flags {
		names = append(names, dashed(f.Names()[0]))
	}
	slices.Sort(names)
	return names
}

// completeTimeout bounds how long a keystroke may wait for an agent.
const completeTimeout = 500 * time.Millisecond

// arguments lists verbs, subcommands, and the names that an agent knows.
func (a *app) arguments(ctx context.Context, inv *invocation) (words []string, files bool) {
	c := inv.command()
	if c == nil {
		return visibleNames(a.root.Commands), false
	}
	if len(c.Commands) > 0 {
		return visibleNames(c.Commands), false
	}
	_, most := argBounds(c.ArgsUsage)
	switch {
	case c.Name == "help":
		if len(inv.args) > 0 {
			return nil, false
		}
		names := visibleNames(a.root.Commands)
		for _, t := range topics {
			names = append(names, t.name)
		}
		return names, false
	case len(inv.args) >= most:
		return nil, false
	case c.Name == "completion":
		return shells, false
	case c.ArgsUsage == scenarioArg:
		return scenarioNames(), true
	case inv.path[0].Category != categoryAsk || namesFile(c.ArgsUsage):
		return nil, namesFile(c.ArgsUsage)
	}
	ctx, cancel := context.WithTimeout(ctx, completeTimeout)
	defer cancel()
	return a.askedNames(ctx, inv), false
}

// askedNames asks the agent that the line so far names. Completion is silent:
// without an answer there are no candidates.
func (a *app) askedNames(ctx context.Context, inv *invocation) []string {
	var names []string
	collect := func(ctx context.Context, c *cli.Command, api *httpapi.Client) error {
		switch strings.Trim(inv.command().ArgsUsage, "[].") {
		case "NAME":
			view, err := api.Members(ctx, httpapi.Filter{})
			if err != nil {
				return err
			}
			names = memberNames(view)
		case "SERVICE":
			all, err := api.Services(ctx)
			if err != nil {
				return err
			}
			names = serviceNames(all)
		case "ID":
			keys, err := api.Keys(ctx)
			if err != nil {
				return err
			}
			for _, k := range keys {
				names = append(names, k.ID)
			}
		case "KEY":
			tags, err := api.Tags(ctx)
			if err != nil {
				return err
			}
			names = slices.Sorted(maps.Keys(tags))
		}
		return nil
	}
	probe := &cli.Command{Flags: globalFlags(), Action: a.ask(collect)}
	if err := a.execute(ctx, probe, append([]string{"heartbeat"}, inv.globals...)); err != nil {
		return nil
	}
	return names
}
