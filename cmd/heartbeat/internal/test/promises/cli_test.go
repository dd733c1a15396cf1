package promises

import (
	"bytes"
	"errors"
	"fmt"
	"go/ast"
	"iter"
	"regexp"
	"slices"
	"strings"
	"testing"

	urfave "github.com/urfave/cli/v3"

	"heartbeat/cmd/heartbeat/internal/cli"
)

// heartbeat runs the command line, split at spaces.
func heartbeat(t *testing.T, line string) (code int, stdout, stderr string) {
	t.Helper()
	var out, problems bytes.Buffer
	code = cli.Run(t.Context(), append([]string{"heartbeat"}, strings.Fields(line)...), strings.NewReader(""), &out, &problems)
	return code, out.String(), problems.String()
}

// TestCommandLine keeps every verb, every flag under all of its names, and every
// format. A line is a command line; a word after a flag is its value, which can
// be any when in capitals, and comes from the environment after a dollar sign.
func TestCommandLine(t *testing.T) {
	offered := commandLines(t)
	keep(t, "cli", offered, func(line string) error {
		m := valueOf.FindStringSubmatch(line)
		if strings.HasPrefix(line, "help ") || strings.HasPrefix(line, "completion ") {
			return accepted(t, line)
		}
		if m == nil {
			return accepted(t, line+" --help")
		}
		flag, value := m[1], m[2]
		switch {
		case value[0] == '$':
			return among(offered)(line)
		case accepted(t, flag+" --help") == nil:
			return errors.New("the flag takes no value")
		case value != strings.ToUpper(value):
			if choices := completions(t, flag); !slices.Contains(choices, value) {
				return fmt.Errorf("possible are %q", choices)
			}
			return nil
		}
		return accepted(t, flag+" 1s --help") // a text, and a duration as well
	})
}

// completions lists the values that the program offers for a flag.
func completions(t *testing.T, flag string) []string {
	var out bytes.Buffer
	args := slices.Concat([]string{"heartbeat", "__complete", "--"}, strings.Fields(flag), []string{""})
	if code := cli.Run(t.Context(), args, strings.NewReader(""), &out, &out); code != 0 {
		t.Fatalf("%q: exit code %d: %s", args, code, &out)
	}
	return strings.Fields(out.String())
}

func accepted(t *testing.T, line string) error {
	t.Helper()
	if code, _, stderr := heartbeat(t, line); code != 0 {
		return fmt.Errorf("heartbeat %s: exit code %d: %s", line, code, stderr)
	}
	return nil
}

// valueOf finds the value of a flag that ends a line.
var valueOf = regexp.MustCompile(`^((?:.* )?-\S+) ([^-]\S*)$`)

// commandLines lists the visible commands, their aliases and flags, and the help topics.
func commandLines(t *testing.T) []string {
	root := cli.Definition()
	lines := flagLines(t, "", root.Flags)
	var visit func(before string, commands []*urfave.Command)
	visit = func(before string, commands []*urfave.Command) {
		for _, c := range commands {
			if c.Hidden {
				continue
			}
			for _, name := range c.Names() {
				lines = append(lines, before+name)
			}
			lines = append(lines, flagLines(t, before+c.Name+" ", c.Flags)...)
			visit(before+c.Name+" ", c.Commands)
		}
	}
	visit("", root.Commands)
	for _, topic := range completions(t, "help") {
		if root.Command(topic) == nil {
			lines = append(lines, "help "+topic)
		}
	}
	for _, shell := range completions(t, "completion") {
		lines = append(lines, "completion "+shell)
	}
	return lines
}

// flagLines returns a line for each name, variable and output format of the flags.
func flagLines(t *testing.T, before string, flags []urfave.Flag) []string {
	var lines []string
	for _, f := range flags {
		flag, value := f.(urfave.DocGenerationFlag), ""
		if flag.TakesValue() {
			value = " VALUE"
		}
		for _, name := range f.Names() {
			lines = append(lines, before+"--"[:min(2, len(name))]+name+value)
		}
		long := before + "--" + f.Names()[0]
		for _, variable := range flag.GetEnvVars() {
			lines = append(lines, long+" $"+variable)
		}
		if f.Names()[0] == "format" {
			for _, choice := range completions(t, long) {
				lines = append(lines, long+" "+choice)
			}
		}
	}
	return lines
}

// TestCommandOutput pins the JSON that commands compose themselves. The rest is the API's, which TestGo pins.
func TestCommandOutput(t *testing.T) {
	fields := jsonFields(syntax(t, "/internal/cli"))
	keep(t, "cli-json", fields, compatible(fields))
}

// jsonFields lists the JSON fields of the named types.
func jsonFields(nodes iter.Seq[ast.Node]) (fields []string) {
	for node := range nodes {
		spec, ok := node.(*ast.TypeSpec)
		if !ok {
			continue
		}
		for node := range ast.Preorder(spec) {
			if kind, name := jsonField(literal(node)); name != "" {
				fields = append(fields, spec.Name.Name+" "+kind+" "+name)
			}
		}
	}
	return fields
}
