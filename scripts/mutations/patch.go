package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// mutation is a unified diff that breaks one guarantee, below a description and these optional headers:
//
//	Expect: a regular expression for the line in which chaos reports the violation
//	Checks: a regular expression for the checks that count in the simulation of whole agents
//	Flags: the flags that chaos needs, for a workload that runs only when named
type mutation struct {
	name   string
	expect *regexp.Regexp
	checks string
	flags  []string
	hunks  []hunk
}

// hunk is located by its text alone, so that edits elsewhere in the file do not outdate it.
type hunk struct{ file, before, after string }

func readMutation(path string) (*mutation, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	m := &mutation{name: strings.TrimSuffix(filepath.Base(path), ".patch"), expect: regexp.MustCompile("")}
	var file string
	var open *hunk
	for line := range strings.Lines(strings.ReplaceAll(strings.TrimPrefix(string(text), "\ufeff"), "\r\n", "\n")) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		line = strings.TrimSuffix(line, "\n") + "\n"
		switch {
		case key == "Expect:" && file == "":
			if m.expect, err = regexp.Compile(value); err != nil {
				return nil, fmt.Errorf("%s: %w", path, err)
			}
		case key == "Checks:" && file == "":
			m.checks = value
		case key == "Flags:" && file == "":
			m.flags = strings.Fields(value)
		case strings.HasPrefix(line, "--- "), strings.HasPrefix(line, "diff "):
			open = nil
		case strings.HasPrefix(line, "+++ "):
			file, _, _ = strings.Cut(strings.TrimPrefix(value, "b/"), "\t")
		case strings.HasPrefix(line, "@@"):
			m.hunks = append(m.hunks, hunk{file: file})
			open = &m.hunks[len(m.hunks)-1]
		case open == nil:
		case line[0] == '-':
			open.before += line[1:]
		case line[0] == '+':
			open.after += line[1:]
		case line[0] == ' ', line == "\n":
			open.before += strings.TrimPrefix(line, " ")
			open.after += strings.TrimPrefix(line, " ")
		}
	}
	if len(m.hunks) == 0 {
		return nil, errors.New(path + " has no unified diff; create one with git diff")
	}
	return m, nil
}

// apply returns the changed files by their paths. It does not write to the repository at root.
func (m *mutation) apply(root string) (map[string]string, error) {
	files := map[string]string{}
	for _, h := range m.hunks {
		path := filepath.Join(root, h.file)
		if _, ok := files[path]; !ok {
			text, err := os.ReadFile(path)
			if err != nil {
				return nil, fmt.Errorf("%s is out of date: %w", m.name, err)
			}
			files[path] = string(text)
		}
		if n := strings.Count(files[path], "\n"+h.before); n != 1 {
			return nil, fmt.Errorf("%s is out of date: %s has these lines %d times instead of once:\n%s", m.name, h.file, n, h.before)
		}
		files[path] = strings.Replace(files[path], "\n"+h.before, "\n"+h.after, 1)
	}
	return files, nil
}
