package cli

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v3"
)

// An alias is a guess that has one meaning, mostly a name from Serf, Consul or Docker. It applies only where no command
// or flag has that name, and stands for the first of its meanings that exists there. Help and completion omit aliases.
// A guess that means something slightly different gets a hint instead: see suggestions.go.

var commandAliases = map[string][]string{
	"sim":     {"simulate"},
	"member":  {"members"},
	"heal":    {"clear"},
	"split":   {"partition"},
	"isolate": {"partition"},
	"ls":      {"list"},
}

// flagAliases has NAME=VALUE for an alias that implies the value.
var flagAliases = map[string][]string{
	"seed":           {"join", "seeds"},
	"seeds":          {"join"},
	"peer":           {"join"},
	"peers":          {"join"},
	"retry-join":     {"join"},
	"node":           {"name"},
	"node-name":      {"name"},
	"tags":           {"tag"},
	"iface":          {"bind"},
	"bind-addr":      {"bind"},
	"advertise-addr": {"advertise"},
	"serf-lan-port":  {"port"},
	"config-file":    {"config"},
	"keyring-file":   {"keyring"},
	"log-level":      {"level"},
	"log-json":       {"log-format=json"},

	"api":       {"address"},
	"addr":      {"address"},
	"rpc-addr":  {"api", "address"},
	"http-addr": {"api", "address"},

	"status":   {"state"},
	"alive":    {"state=alive"},
	"failed":   {"state=failed"},
	"output":   {"format", "out"},
	"json":     {"format=json"},
	"yaml":     {"format=yaml"},
	"wide":     {"format=wide"},
	"detailed": {"format=wide"},

	"duration": {"for"},
	"latency":  {"delay"},
	"d":        {"detach"},
}

// resolveAlias returns the flag that an alias stands for in this command, or "", and the value that it implies.
func (inv *invocation) resolveAlias(globals []cli.Flag, alias string) (name, value string) {
	for _, meaning := range flagAliases[alias] {
		name, value, _ = strings.Cut(meaning, "=")
		if flag, _ := inv.lookupFlag(globals, name); flag != nil {
			return name, value
		}
	}
	return "", ""
}

// spelling is one use of a flag.
type spelling struct {
	flag         cli.Flag
	typed, value string
	isAlias      bool
}

// addSpelling refuses an alias that contradicts another name of its flag. A flag that is merely repeated keeps its
// last value, which scripts use to override their defaults.
func (inv *invocation) addSpelling(s spelling) error {
	_, repeatable := s.flag.(*cli.StringSliceFlag)
	if i := slices.IndexFunc(inv.spellings, s.contradicts); i >= 0 && !repeatable {
		other := inv.spellings[i]
		return usagef("%s and %s contradict each other: they set --%s to %q and %q; give only one",
			other.typed, s.typed, s.flag.Names()[0], other.value, s.value)
	}
	inv.spellings = append(inv.spellings, s)
	return nil
}

func (s spelling) contradicts(other spelling) bool {
	synonyms := s.flag == other.flag && s.typed != other.typed
	anyAlias := s.isAlias || other.isAlias
	return synonyms && anyAlias && s.value != other.value
}

// checkGlobalAliases refuses `heartbeat --api ADDRESS agent`, which would ignore the address.
func (inv *invocation) checkGlobalAliases(globals []cli.Flag) error {
	if len(inv.path) == 0 {
		return nil
	}
	for _, s := range inv.spellings {
		if s.isAlias && slices.Contains(globals, s.flag) && !takesGlobal(inv.path[0], s.flag.Names()[0]) {
			return usagef("put %s after the command, as in `%s %[1]s`", s.typed, inv.name())
		}
	}
	return nil
}
