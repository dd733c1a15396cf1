package cli

import (
	"cmp"
	"errors"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/urfave/cli/v3"

	"heartbeat/gossip"
	"heartbeat/gossip/usertext"
)

// describedFlag is a flag that help and the parser can inspect.
type describedFlag interface {
	cli.Flag
	cli.DocGenerationFlag
}

// invocation is a command line taken apart. The flag library's own parser is not enough: it has no aliases that depend
// on the command, accepts every global flag everywhere, and takes a flag for the value that was forgotten before it.
type invocation struct {
	path      []*cli.Command // the verb, and its subcommand if it has some
	globals   []string
	flags     []string
	args      []string
	help      bool // -h or --help was among the flags
	spellings []spelling
	badValue  error // the first value of the wrong type; it does not prevent help or completion
}

// normalised is the command line as the flag library wants it.
func (inv *invocation) normalised() []string {
	out := append([]string{"heartbeat"}, inv.globals...)
	for _, c := range inv.path {
		out = append(out, c.Name)
	}
	out = append(append(out, inv.flags...), "--")
	return append(out, inv.args...)
}

// command is the innermost command, nil before the verb.
func (inv *invocation) command() *cli.Command {
	if len(inv.path) == 0 {
		return nil
	}
	return inv.path[len(inv.path)-1]
}

func (inv *invocation) name() string {
	names := []string{"heartbeat"}
	for _, c := range inv.path {
		names = append(names, c.Name)
	}
	return strings.Join(names, " ")
}

// parse finds the verb, sorts flags from arguments and checks their number.
// Every error is the user's to correct.
func (a *app) parse(words []string) (*invocation, error) {
	inv := &invocation{}
	for len(words) > 0 {
		word := words[0]
		words = words[1:]
		switch {
		case word == "--":
			if c := inv.command(); c != nil && len(inv.args) > 0 && strings.Contains(c.ArgsUsage, "[-- ") {
				inv.args = append(inv.args, word) // it ends a list of any length
			}
			inv.args = append(inv.args, words...)
			words = nil
		case slices.Contains([]string{"--version", "-version", "-v"}, word) && len(inv.path) == 0:
			word = "version"
			fallthrough
		case len(word) < 2 || word[0] != '-':
			if err := a.parseWord(inv, word); err != nil {
				return nil, cmp.Or(inv.showVerbError(word, words), err)
			}
		default:
			used, err := a.parseFlag(inv, word, words)
			if err != nil {
				return nil, err
			}
			words = words[used:]
		}
	}
	if inv.help {
		return inv, nil
	}
	if err := inv.checkGlobalAliases(a.root.Flags); err != nil {
		return nil, err
	}
	return inv, cmp.Or(inv.checkArgs(), inv.checkVariables(), inv.badValue)
}

// parseWord takes a word that is no flag: the verb, a subcommand, or an argument.
func (a *app) parseWord(inv *invocation, word string) error {
	candidates := a.root.Commands
	if c := inv.command(); c != nil {
		candidates = c.Commands
	}
	if len(candidates) == 0 {
		inv.args = append(inv.args, word)
		return nil
	}
	for _, name := range append([]string{word}, commandAliases[word]...) {
		if i := slices.IndexFunc(candidates, func(c *cli.Command) bool { return c.HasName(name) }); i >= 0 {
			inv.path = append(inv.path, candidates[i])
			return nil
		}
	}
	return inv.unknownCommand(candidates, word)
}

// parseFlag takes the flag word, and its value from rest unless it follows an
// equals sign. It returns how many words of rest were used.
func (a *app) parseFlag(inv *invocation, word string, rest []string) (int, error) {
	name, value, hasValue := strings.Cut(strings.TrimLeft(word, "-"), "=")
	if name == "help" || name == "h" {
		inv.help = true
		return 0, nil
	}
	flag, global := inv.lookupFlag(a.root.Flags, name)
	isAlias := flag == nil
	if isAlias {
		meant, implied := inv.resolveAlias(a.root.Flags, name)
		if meant == "" {
			return 0, inv.unknownFlag(a.root, word)
		}
		if implied != "" && hasValue {
			return 0, usagef("flag %s takes no value: it means --%s %s", dashed(name), meant, implied)
		}
		if implied != "" {
			value, hasValue = implied, true
		}
		flag, global = inv.lookupFlag(a.root.Flags, meant)
	}
	taken := []string{dashed(flag.Names()[0])}
	if hasValue {
		taken[0] += "=" + value
	}
	if flag.TakesValue() && !hasValue {
		// A value with a leading dash is far more often a forgotten value;
		// it can still be given as --flag=-value.
		if len(rest) == 0 {
			return 0, usagef("flag --%s needs a value: see %q", name, inv.name()+" --help")
		}
		if len(rest[0]) > 1 && rest[0][0] == '-' {
			return 0, usagef("flag --%s needs a value: see %q; one that begins with a dash is written --%s=-value", name, inv.name()+" --help", name)
		}
		value = rest[0]
		taken = append(taken, value)
	}
	if strings.TrimSpace(value) == "" && slices.Contains(guardFlags[inv.name()], flag.Names()[0]) {
		return 0, usagef("flag --%s is empty; is a shell variable unset? Give a value, or omit the flag", name)
	}
	if _, ok := flag.(*cli.DurationFlag); ok {
		d, err := usertext.Duration(value)
		if err != nil {
			return 0, usagef("flag --%s: %w", name, err)
		}
		last := &taken[len(taken)-1]
		*last = strings.TrimSuffix(*last, value) + d.String() // the library knows Go's notation only
	}
	if hasValue || flag.TakesValue() {
		inv.badValue = cmp.Or(inv.badValue, checkValue(flag, value))
	}
	if err := inv.addSpelling(spelling{flag: flag, typed: dashed(name), value: value, isAlias: isAlias}); err != nil {
		return 0, err
	}
	if global {
		inv.globals = append(inv.globals, taken...)
	} else {
		inv.flags = append(inv.flags, taken...)
	}
	return len(taken) - 1, nil
}

// checkValue refuses a malformed Boolean or number. The library's message would name a function of strconv.
func checkValue(flag cli.Flag, value string) error {
	var err error
	switch flag.(type) {
	case *cli.BoolFlag:
		if _, err := strconv.ParseBool(value); err != nil {
			return usagef("invalid boolean value %q for -%s: parse error", value, flag.Names()[0])
		}
	case *cli.IntFlag:
		_, err = strconv.ParseInt(value, 0, strconv.IntSize)
	case *cli.Uint64Flag:
		_, err = strconv.ParseUint(value, 0, 64)
	case *cli.Float64Flag:
		_, err = strconv.ParseFloat(value, 64)
	}
	if err == nil {
		return nil
	}
	problem := "parse error"
	if errors.Is(err, strconv.ErrRange) {
		problem = "value out of range"
	}
	return usagef("invalid value %q for flag -%s: %s", value, flag.Names()[0], problem)
}

// checkVariables refuses a malformed environment variable of a flag. The library would not report it as a usage error.
func (inv *invocation) checkVariables() error {
	c := inv.command()
	if c == nil {
		return nil
	}
	for _, f := range c.Flags {
		flag := f.(describedFlag)
		for _, variable := range flag.GetEnvVars() {
			value := os.Getenv(variable)
			var err error
			switch f.(type) {
			case *cli.BoolFlag:
				_, err = strconv.ParseBool(value)
			case *cli.DurationFlag:
				_, err = time.ParseDuration(value)
			}
			if value != "" && err != nil {
				return usagef("could not parse %q as %s value from environment variable %q for flag %s: %w",
					value, flag.TypeName(), variable, f.Names()[0], err)
			}
		}
	}
	return nil
}

// guardFlags restrict what a command does. An empty value would silently lift the restriction.
var guardFlags = map[string][]string{
	"heartbeat lead run":  {"fence", "service", "track-interface", "apart"},
	"heartbeat lead move": {"to"},
	"heartbeat render":    {"validate", "check"},
	"heartbeat events":    {"name", "service"},
}

// lookupFlag finds a flag of the command or, where those apply, a global one.
func (inv *invocation) lookupFlag(globals []cli.Flag, name string) (flag describedFlag, global bool) {
	if c := inv.command(); c != nil {
		if f := findFlag(c.Flags, name); f != nil {
			return f, false
		}
		if !takesGlobal(inv.path[0], name) {
			return nil, false
		}
	}
	return findFlag(globals, name), true
}

func findFlag(flags []cli.Flag, name string) describedFlag {
	for _, f := range flags {
		if slices.Contains(f.Names(), name) {
			return f.(describedFlag) // every flag type of the library is one
		}
	}
	return nil
}

// takesGlobal reports whether a global flag has a meaning for the verb: those
// that say where and how to reach an agent are for verbs that do.
func takesGlobal(verb *cli.Command, name string) bool {
	return verb.Category == categoryAsk || name == flagNoColor
}

// errNoSubcommand is a usage error that comes with the command's help.
var errNoSubcommand = errors.New("needs a subcommand")

// checkArgs compares the number of arguments with the command's ArgsUsage.
func (inv *invocation) checkArgs() error {
	c := inv.command()
	if c == nil {
		return nil
	}
	if len(c.Commands) > 0 && c.Action == nil {
		return usagef("%s %w", inv.name(), errNoSubcommand)
	}
	least, most := argBounds(c.ArgsUsage)
	usage := strings.TrimSpace(inv.name() + " " + c.ArgsUsage)
	switch n := len(inv.args); {
	case n < least && missingArgumentHints()[inv.key()] != "":
		return usagef("too few arguments: %s; %s", usage, missingArgumentHints()[inv.key()])
	case n < least:
		return usagef("too few arguments: %s", usage)
	case n > most && most == 0:
		return inv.unexpectedArgument()
	case n > most:
		return usagef("too many arguments, starting at %q: %s", inv.args[most], usage)
	case n > 0 && inv.args[0] == "" && !c.Hidden: // drain "$UNSET" must not mean the whole node
		return usagef("the first argument is empty; is a shell variable unset? Usage: %s", usage)
	}
	// The name of a file may be any bytes.
	if i := slices.IndexFunc(inv.args, func(arg string) bool { return !utf8.ValidString(arg) }); i >= 0 && !namesFile(c.ArgsUsage) {
		return usagef("%q is not valid UTF-8; set your terminal or script to UTF-8", inv.args[i])
	}
	return nil
}

// argBounds reads how many arguments "NAME", "[NAME]" and "NAME..." ask for, so
// that what help shows and what is accepted cannot differ.
func argBounds(usage string) (least, most int) {
	for word := range strings.FieldsSeq(usage) {
		if word == "--" { // keeps the flags of a command apart, and is no argument
			continue
		}
		if !strings.HasPrefix(word, "[") {
			least++
		}
		most++
		if strings.Contains(word, "...") {
			most = math.MaxInt
			break
		}
	}
	return least, most
}

func visibleNames(cmds []*cli.Command) []string {
	var names []string
	for _, c := range cmds {
		if !c.Hidden {
			names = append(names, c.Name)
		}
	}
	return names
}

// oneOf checks the value of a flag with fixed choices.
func oneOf(flag, value string, choices []string) error {
	if slices.Contains(choices, value) {
		return nil
	}
	return usagef("invalid --%s %q: choose one of %s%s", flag, value,
		strings.Join(choices, ", "), gossip.Nearest(cmp.Or(valueSuggestions()[value], strings.ToLower(value)), choices))
}
