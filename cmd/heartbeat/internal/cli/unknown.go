package cli

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"
	"github.com/xrash/smetrics"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/simulator/scenario"
)

// This file words the errors for what the parser does not know. A wrong hint is worse than none, so a known guess
// comes first, then a close typo, and otherwise the help.

// key is the command's name in the tables of suggestions.
func (inv *invocation) key() string { return strings.TrimPrefix(inv.name(), "heartbeat ") }

func (inv *invocation) unknownCommand(candidates []*cli.Command, word string) error {
	what, hint := "command", suggestions()[word]
	if len(inv.path) > 0 {
		what, hint = "subcommand of "+inv.name(), wordSuggestions()[inv.key()][word]
	}
	if inv.key() == simulateName && isScenario(word) {
		hint = fmt.Sprintf("`heartbeat simulate run %s` runs that scenario", quoted(word))
	}
	if hint != "" {
		return usagef("%q is not a %s: %s", word, what, hint)
	}
	if meant := misspelled(word, visibleNames(candidates)); meant != "" {
		return usagef("%q is not a %s; did you mean %q?", word, what, meant)
	}
	if len(inv.path) > 0 {
		return usagef("%q is not a %s: choose one of %s", word, what, strings.Join(visibleNames(candidates), ", "))
	}
	return usagef(`%q is not a command: see "heartbeat --help"`, word)
}

// showVerbError returns nil unless the words begin with a verb and a noun that is a command here, as `get events` does.
func (inv *invocation) showVerbError(verb string, rest []string) error {
	if len(inv.path) > 0 || len(rest) == 0 || !slices.Contains(showVerbs, verb) || nounSuggestions()[rest[0]] == "" {
		return nil
	}
	return usagef("%q is not a command: %s", verb, nounSuggestions()[rest[0]])
}

func isScenario(word string) bool {
	if strings.ContainsAny(word, "./") {
		return true
	}
	_, _, err := scenario.Read(word)
	return err == nil
}

// unexpectedArgument is the error of a command that takes none.
func (inv *invocation) unexpectedArgument() error {
	word, hints := inv.args[0], wordSuggestions()[inv.key()]
	if hint := cmp.Or(hints[word], hints["*"]); hint != "" {
		return usagef("%s takes no arguments, but got %q: %s", inv.name(), word, hint)
	}
	if inv.key() == "members" && strings.Contains(word, ":") {
		return usagef("%s takes no arguments: select the agent with --address %s", inv.name(), quoted(word))
	}
	if inv.key() == "members" {
		return usagef("%s takes no arguments: `%[1]s --name %s` lists only that member, and `heartbeat info %[2]s` shows its details",
			inv.name(), quoted(word))
	}
	return usagef("%s takes no arguments, but got %q", inv.name(), word)
}

func (inv *invocation) unknownFlag(root *cli.Command, word string) error {
	typed, _, _ := strings.Cut(word, "=")
	name := strings.TrimLeft(typed, "-")
	if hint := inv.flagHint(root, name); hint != "" {
		return usagef("%s has no flag %s: %s", inv.name(), typed, hint)
	}
	if meant := misspelled(name, inv.acceptedFlags(root.Flags)); meant != "" {
		return usagef("%s has no flag %s; did you mean %q?", inv.name(), typed, dashed(meant))
	}
	return usagef("%s has no flag %s: see %q", inv.name(), typed, inv.name()+" --help")
}

func (inv *invocation) flagHint(root *cli.Command, name string) string {
	c := inv.command()
	if c == nil {
		return inv.misplacedFlagHint(root.Commands, name)
	}
	if hint := flagSuggestions()[inv.key()][name]; hint != "" {
		return hint
	}
	if c.Command(name) != nil { // as in Serf's `tags -set` and `keys -list`
		return fmt.Sprintf("use `%s %s`", inv.name(), name)
	}
	if hint := wordSuggestions()[inv.key()][name]; hint != "" && len(c.Commands) > 0 {
		return hint
	}
	_, isSetting := config.Lookup(name)
	takesSetting := isSetting && findFlag(c.Flags, "set") != nil
	if takesSetting || (inv.path[0].Name == simulateName && isOverride(c, name)) {
		return "use --set " + name + "=VALUE"
	}
	if hint := clientFlagSuggestions()[name]; hint != "" && inv.path[0].Category == categoryAsk {
		return hint
	}
	return inv.misplacedFlagHint(c.Commands, name)
}

// misplacedFlagHint recognizes a flag that comes before its command.
func (inv *invocation) misplacedFlagHint(commands []*cli.Command, name string) string {
	for _, c := range commands {
		longer := invocation{path: append(slices.Clone(inv.path), c)}
		if !c.Hidden && slices.Contains(longer.acceptedFlags(nil), name) {
			return fmt.Sprintf("put it after the command, as in `%s %s`", longer.name(), dashed(name))
		}
	}
	return ""
}

// acceptedFlags lists the names of the command's flags, and then its aliases.
func (inv *invocation) acceptedFlags(globals []cli.Flag) (names []string) {
	flags := globals
	if c := inv.command(); c != nil {
		flags = slices.Concat(c.Flags, globals)
	}
	for _, f := range flags {
		if known, _ := inv.lookupFlag(globals, f.Names()[0]); known != nil {
			names = append(names, f.Names()...)
		}
	}
	for _, alias := range slices.Sorted(maps.Keys(flagAliases)) {
		if meant, _ := inv.resolveAlias(globals, alias); meant != "" {
			names = append(names, alias)
		}
	}
	return names
}

// misspelled returns the name of which typed is a typo or an abbreviation, or "". It is stricter than
// usertext.Nearest, because among many short names some unrelated one is always near.
func misspelled(typed string, names []string) (meant string) {
	const shortest = 3
	if len(typed) < shortest {
		return ""
	}
	typed = strings.ToLower(typed)
	// A missing or extra letter costs 1, and a wrong letter or a swap 2.
	limit := min(max(2, len(typed)/2), 4)
	for _, name := range names {
		distance := smetrics.WagnerFischer(typed, name, 1, 1, 2)
		if strings.HasPrefix(name, typed) {
			distance = min(distance, 2)
		}
		if typed[0] != name[0] { // people rarely mistype the first letter
			distance *= 2
		}
		if distance <= limit && len(name) > 1 {
			meant = name
			limit = distance - 1
		}
	}
	return meant
}
