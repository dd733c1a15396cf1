package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"
)

// topics are the help texts that belong to no verb.
var topics = []struct{ name, title, text string }{
	{"words", "glossary: witness, control probe, verdict and other terms", glossaryTopic},
	{"exit-codes", "exit codes of all commands", exitCodesTopic},
}

func (a *app) helpCmd() *cli.Command {
	return &cli.Command{
		Name:      "help",
		Usage:     "show help for a command or a topic (words, exit-codes)",
		ArgsUsage: "[COMMAND|TOPIC] [SUBCOMMAND]",
		Action: func(_ context.Context, c *cli.Command) error {
			inv := &invocation{}
			for i, word := range c.Args().Slice() {
				for _, t := range topics {
					if i == 0 && t.name == word {
						return a.print(a.stdout.wrap(t.text))
					}
				}
				if cmd := inv.command(); cmd != nil && len(cmd.Commands) == 0 {
					return usagef("%s has no subcommands, but got %q", inv.name(), word)
				}
				if err := a.parseWord(inv, word); err != nil {
					return a.noTopic(inv, word, err)
				}
			}
			return a.showHelp(inv.path)
		},
	}
}

func (a *app) noTopic(inv *invocation, word string, err error) error {
	if len(inv.path) > 0 || suggestions()[word] != "" {
		return err
	}
	names := visibleNames(a.root.Commands)
	for _, t := range topics {
		names = append(names, t.name)
	}
	if meant := misspelled(word, names); meant != "" {
		return usagef("%q is neither a command nor a help topic; did you mean %q?", word, meant)
	}
	return usagef("%q is neither a command nor a help topic: `heartbeat help` lists them", word)
}

// showHelp prints the help of the command that path leads to.
func (a *app) showHelp(path []*cli.Command) error {
	if len(path) == 0 {
		return a.print(a.stdout.wrap(a.overview()))
	}
	return a.print(a.stdout.wrap(a.commandHelp(path)))
}

// helpGroup is a section of `heartbeat help`. Sections appear in the order of their ranks.
type helpGroup struct {
	rank            int
	title, commands string
}

// helpGroups arranges the commands by task. A command that is in no group is listed under "Other".
var helpGroups = []helpGroup{
	{1, "Start here: run a cluster", "demo agent invite join members"},
	{2, "Detect failures", "status why ui"},
	{3, "Simulate network partitions", "simulate fault partitions"},
	{10, "Set up", "init tasks config reload keygen keys"},
	{20, "Monitor and troubleshoot", "health events monitor observers journal doctor links tune"},
	{30, "Membership", "info leave force-leave tags announce"},
}

// addHelpGroup adds a capability's section. The capability's own file calls it from init.
func addHelpGroup(rank int, title, commands string) {
	helpGroups = append(helpGroups, helpGroup{rank, title, commands})
	slices.SortStableFunc(helpGroups, func(a, b helpGroup) int { return a.rank - b.rank })
}

func (a *app) commandRows(names []string) (rows [][2]string) {
	for _, name := range names {
		rows = append(rows, [2]string{name, a.root.Command(name).Usage})
	}
	return rows
}

func (a *app) overview() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s\n\nUsage: %s COMMAND [flags] [arguments]\n", a.root.Name, a.root.Usage, a.root.Name)
	rest := visibleNames(a.root.Commands)
	for _, group := range helpGroups {
		names := strings.Fields(group.commands)
		rest = slices.DeleteFunc(rest, func(name string) bool { return slices.Contains(names, name) })
		writeSection(&b, group.title, a.commandRows(names))
	}
	writeSection(&b, "Other", a.commandRows(rest))
	writeSection(&b, "Global flags, before or after the command", flagRows(a.root.Flags))
	var rows [][2]string
	for _, t := range topics {
		rows = append(rows, [2]string{t.name, t.title})
	}
	writeSection(&b, "Topics", rows)
	b.WriteString("\nRun `heartbeat help COMMAND` for details.\n")
	return b.String()
}

func (a *app) commandHelp(path []*cli.Command) string {
	inv := invocation{path: path}
	c := inv.command()
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s\n\nUsage: %s\n", inv.name(), c.Usage, usageLine(&inv))
	if c.Description != "" {
		b.WriteString("\n" + reflow(c.Description))
	}
	var rows [][2]string
	for _, sub := range c.Commands {
		if sub.Hidden {
			continue
		}
		rows = append(rows, [2]string{strings.TrimSpace(sub.Name + " " + sub.ArgsUsage), sub.Usage})
	}
	writeSection(&b, "Subcommands", rows)
	writeSection(&b, "Flags", flagRows(c.Flags))
	if path[0].Category == categoryAsk {
		b.WriteString(connectionHelp)
	}
	return b.String()
}

const connectionHelp = "\nSelect the agent with --address. `heartbeat help` lists the connection flags.\n"

// helpWidth is how many cells the text of help takes, which every terminal has.
const helpWidth = 80

// reflow fills the lines of a text. One that is indented stays as it is.
func reflow(text string) string {
	var lines []string
	for line := range strings.SplitSeq(text, "\n") {
		if last := len(lines) - 1; last >= 0 && line != "" && line[0] != ' ' && lines[last] != "" && lines[last][0] != ' ' {
			lines[last] += " " + line
		} else {
			lines = append(lines, line)
		}
	}
	for i, line := range lines {
		lines[i] = wrapWords(line, helpWidth)
	}
	return strings.Join(lines, "\n") + "\n"
}

func usageLine(inv *invocation) string {
	c := inv.command()
	line := inv.name()
	if len(c.Commands) > 0 {
		line += " " + strings.Join(visibleNames(c.Commands), "|")
	}
	if len(c.Flags) > 0 || inv.path[0].Category == categoryAsk {
		line += " [flags]"
	}
	return strings.TrimSpace(line + " " + c.ArgsUsage)
}

func writeSection(b *strings.Builder, title string, rows [][2]string) {
	if len(rows) == 0 {
		return
	}
	width := 0
	for _, r := range rows {
		width = max(width, len(r[0]))
	}
	fmt.Fprintf(b, "\n%s:\n", title)
	for _, r := range rows {
		fmt.Fprintf(b, "  %-*s  %s\n", width, r[0], r[1])
	}
}

// flagRows describes flags: "--format FORMAT, -o" and what it does.
func flagRows(flags []cli.Flag) [][2]string {
	var rows [][2]string
	for _, f := range flags {
		names, usage := flagText(f.(describedFlag)) // every flag type of the library is one
		rows = append(rows, [2]string{names, usage})
	}
	return rows
}

func flagText(f describedFlag) (names, usage string) {
	placeholder, usage := unquote(f.GetUsage())
	for i, n := range f.Names() {
		if i > 0 {
			names += ", "
		}
		names += dashed(n)
	}
	if f.TakesValue() {
		names += " " + placeholder
	}
	var extra []string
	if d := defaultText(f); d != "" {
		extra = append(extra, "default "+d)
	}
	for _, env := range f.GetEnvVars() {
		extra = append(extra, "environment "+env)
	}
	if len(extra) > 0 {
		usage += " (" + strings.Join(extra, ", ") + ")"
	}
	return names, usage
}

// defaultText leaves out defaults that say nothing.
func defaultText(f describedFlag) string {
	if !f.TakesValue() {
		return ""
	}
	d := strings.Trim(cmp.Or(f.GetDefaultText(), f.GetValue()), `"`)
	if slices.Contains([]string{"", "0", "0s"}, d) {
		return ""
	}
	return d
}

func dashed(name string) string {
	if len(name) == 1 {
		return "-" + name
	}
	return "--" + name
}

// unquote takes the placeholder, the first word in backquotes, out of a flag's
// usage as package flag does it. A leading "`NAME`: " is only the placeholder.
func unquote(usage string) (placeholder, text string) {
	before, rest, found := strings.Cut(usage, "`")
	name, after, closed := strings.Cut(rest, "`")
	if !found || !closed {
		return "VALUE", usage
	}
	if text, labeled := strings.CutPrefix(after, ": "); labeled && before == "" {
		return name, text
	}
	return name, before + name + after
}
