package cli

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/urfave/cli/v3"
)

var docPath = filepath.Join("..", "..", "..", "..", "docs", "reference", "cli.md")

// docMarker stands before the part of docs/reference/cli.md that -update writes.
const docMarker = "<!-- From here on generated: go test ./cmd/heartbeat/internal/cli -run TestReference -update -->\n"

// TestReference keeps docs/reference/cli.md equal to what --help says.
func TestReference(t *testing.T) {
	data, err := os.ReadFile(docPath)
	if err != nil {
		t.Fatal(err)
	}
	byHand, got, found := strings.Cut(string(data), docMarker)
	if !found {
		t.Fatalf("%s lacks the line %q", docPath, docMarker)
	}
	want := reference()
	if *update {
		if err := os.WriteFile(docPath, []byte(byHand+docMarker+want), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s differs from --help (-help +file; go test -run TestReference -update rewrites it):\n%s", docPath, diff)
	}
}

func reference() string {
	a := newApp(nil, new(bytes.Buffer), new(bytes.Buffer))
	var b strings.Builder
	described := map[string]string{}
	shortened := func(title, text string) string {
		text = withoutRepeatedFlags(title, strings.TrimSuffix(text, connectionHelp), described)
		return strings.TrimPrefix(text, title+": ")
	}
	section := func(level, title, text string) { fmt.Fprintf(&b, "\n%s %s\n\n```text\n%s```\n", level, title, text) }
	section("##", "Overview", shortened("Overview", a.overview()))
	section("##", "Exit codes", shortened("Exit codes", exitCodesTopic))
	for _, c := range visible(a.root.Commands) {
		title := "heartbeat " + c.Name
		helpOf := func(sub *cli.Command) string {
			return shortened(title+" "+sub.Name, a.commandHelp([]*cli.Command{c, sub}))
		}
		text := shortened(title, a.commandHelp([]*cli.Command{c}))
		for _, sub := range visible(c.Commands) {
			if sub.Description == "" { // the list of subcommands has all but its flags
				_, usage, _ := strings.Cut(helpOf(sub), "Usage: ")
				text += "\n" + strings.Replace(usage, "\nFlags:\n", "", 1)
			}
		}
		section("##", title, text)
		for _, sub := range visible(c.Commands) {
			if sub.Description != "" {
				section("###", title+" "+sub.Name, helpOf(sub))
			}
		}
	}
	return b.String()
}

// visible leaves out the subcommands that are no part of the interface.
func visible(cmds []*cli.Command) []*cli.Command {
	return slices.DeleteFunc(slices.Clone(cmds), func(c *cli.Command) bool { return c.Hidden })
}

// TestGlossaryOfTheManual: docs/reference/glossary.md explains the words as the program does.
func TestGlossaryOfTheManual(t *testing.T) {
	data, err := os.ReadFile("../../../../docs/reference/glossary.md")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(data), "```text\n"+glossaryTopic+"```\n") {
		t.Errorf("docs/reference/glossary.md lacks the text of `heartbeat help words`:\n%s", glossaryTopic)
	}
}

// TestEveryVerbIsDocumented does not trust the generator: it looks for each
// verb's heading and each flag in the file itself.
func TestEveryVerbIsDocumented(t *testing.T) {
	data, err := os.ReadFile(docPath)
	if err != nil {
		t.Fatal(err)
	}
	a := newApp(nil, new(bytes.Buffer), new(bytes.Buffer))
	sections := map[string]string{}
	for part := range strings.SplitSeq(string(data), "\n#") {
		title, text, _ := strings.Cut(strings.TrimLeft(part, "# "), "\n")
		sections[title] = text
	}
	check := func(title string, c *cli.Command) {
		text, ok := sections[title]
		if !ok {
			t.Errorf("docs/reference/cli.md has no section %q", title)
			return
		}
		if c.Usage == "" {
			t.Errorf("%s has no usage text", title)
		}
		for _, f := range c.Flags {
			for _, name := range f.Names() {
				if !strings.Contains(text, dashed(name)) {
					t.Errorf("section %q does not mention %s", title, dashed(name))
				}
			}
		}
	}
	for _, c := range a.root.Commands {
		if c.Hidden {
			continue
		}
		check("heartbeat "+c.Name, c)
		for _, sub := range visible(c.Commands) {
			title := "heartbeat " + c.Name + " " + sub.Name
			if _, usage, short := strings.Cut(sections["heartbeat "+c.Name], "\n"+title); short && sections[title] == "" {
				sections[title], _, _ = strings.Cut(usage, "\n\n")
			}
			check(title, sub)
		}
	}
	for _, code := range []int{exitOK, exitFailed, exitUsage, exitUnreachable, exitUnauthorised, exitNoMember, exitInterrupted} {
		if !strings.Contains(sections["Exit codes"], fmt.Sprintf("\n%d ", code)) {
			t.Errorf("exit code %d is not documented", code)
		}
	}
}

// TestHelpOfEveryCommand: --help works everywhere, also among other words, and
// `help VERB` says the same.
func TestHelpOfEveryCommand(t *testing.T) {
	a := newApp(nil, new(bytes.Buffer), new(bytes.Buffer))
	for _, c := range a.root.Commands {
		path := c.Name
		if len(c.Commands) > 0 {
			path += " " + c.Commands[0].Name
		}
		flag, verb := heartbeat(t, path+" --help"), heartbeat(t, "help "+path)
		if flag.code != 0 || flag.stderr != "" || !strings.Contains(flag.stdout, "Usage: heartbeat "+path) {
			t.Errorf("%s --help: exit code %d, stdout %q, stderr %q", path, flag.code, flag.stdout, flag.stderr)
		}
		if diff := cmp.Diff(flag, verb, cmp.AllowUnexported(result{})); diff != "" {
			t.Errorf("%s --help and help %s differ:\n%s", path, path, diff)
		}
	}
}

// withoutRepeatedFlags replaces the flags that an earlier command describes in the same words by a reference to it.
// described maps each row seen so far to its first command.
func withoutRepeatedFlags(command, help string, described map[string]string) string {
	head, rows, found := strings.Cut(help, "\nFlags:\n")
	if !found {
		return help
	}
	text, repeated := head+"\nFlags:\n", map[string][]string{}
	for row := range strings.Lines(rows) {
		words := strings.Fields(row)
		key := strings.Join(words, " ")
		if first, ok := described[key]; ok {
			names, _, _ := strings.Cut(strings.Replace(key, ", -", "/-", 1), " ")
			repeated[first] = append(repeated[first], names)
			continue
		}
		described[key] = strings.TrimPrefix(command, "heartbeat ")
		text += row
	}
	for _, first := range slices.Sorted(maps.Keys(repeated)) {
		text += fmt.Sprintf("  %s: see %q\n", strings.Join(repeated[first], ", "), first)
	}
	return text
}
