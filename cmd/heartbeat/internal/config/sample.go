package config

import (
	"bytes"
	"fmt"
	"strings"
	"unicode/utf8"
)

const sampleHead = `# Configuration of the heartbeat agent: every setting with its default.
#
# A line "#key: value", with no space after the #, shows a setting's default in
# the lan profile. To change it, remove the # and edit the value.
#
# Each setting can also be given as an environment variable
# (HEARTBEAT_PROBE_INTERVAL=500ms) or as a flag (--set probe.interval=500ms).
# Flags override variables, variables override this file, and this file
# overrides the profile. "heartbeat config check FILE" reports errors with line
# and column. "heartbeat config show" prints each effective value and its source.
#
# Never put keys or tokens here, in variables or in flags. Settings name the
# files that hold them, and only the owner may be able to read those files.
#
# [reload] marks settings that "heartbeat reload" or SIGHUP applies to a running
# agent. All others need a restart.
#
# Durations have a unit: 500ms, 2s, 1m30s, 1 minute, 3d. A path may begin with ~/.
`

// Sample returns the annotated sample configuration: every setting that is not
// deprecated, commented out at its default of the lan profile.
// docs/reference/heartbeat.yaml is the same text.
func Sample() []byte {
	s, err := Defaults("lan")
	if err != nil {
		panic(err) // there is no cluster without that profile
	}
	s.Gossip.Name = "node1" // whatever this machine is called
	b := bytes.NewBufferString(sampleHead)
	var within []string
	for _, d := range table {
		if d.Deprecated != "" {
			continue
		}
		b.WriteByte('\n')
		path := strings.Split(d.Key, ".")
		sections, name := path[:len(path)-1], path[len(path)-1]
		for i, section := range sections {
			if i >= len(within) || within[i] != section {
				fmt.Fprintf(b, "%s%s:\n", strings.Repeat("  ", i), section)
			}
		}
		within = sections
		indent := strings.Repeat("  ", len(sections))
		for _, paragraph := range []string{d.Text, allowed(d)} {
			for _, line := range wrap(paragraph, 78-len(indent)) {
				fmt.Fprintf(b, "%s# %s\n", indent, line)
			}
		}
		fmt.Fprintf(b, "%s#%s: %s\n", indent, name, asYAML(d, s))
	}
	return b.Bytes()
}

// allowed tells what values there are, and whether a running agent takes over
// another one.
func allowed(d Setting) string {
	text := ""
	if d.Bounds != "" {
		text = "Allowed: " + d.Bounds + "."
	}
	if d.Reload {
		text += " [reload]"
	}
	return text
}

// asYAML is a default as the file has it.
func asYAML(d Setting, s *Settings) string {
	value := brief(d, s)
	switch {
	case value != "":
		return value
	case d.Kind == "tags":
		return "{}"
	case d.Many():
		return "[]"
	}
	return `""`
}

// brief is the value of a setting as people write it: 72h, not 72h0m0s.
func brief(d Setting, s *Settings) string {
	value := d.Get(s)
	if d.Kind != "duration" {
		return value
	}
	return ShortDuration(value)
}

// ShortDuration removes the zero units from the end of a time.Duration's text: 25h, not 25h0m0s.
func ShortDuration(text string) string {
	for _, zero := range []string{"m0s", "h0m"} {
		if strings.HasSuffix(text, zero) {
			text = text[:len(text)-2]
		}
	}
	return text
}

// wrap breaks a text into lines of at most that many characters, unless a word
// is longer.
func wrap(text string, width int) []string {
	var lines []string
	room := 0
	for word := range strings.FieldsSeq(text) {
		if size := utf8.RuneCountInString(word); size < room {
			lines[len(lines)-1] += " " + word
			room -= 1 + size
		} else {
			lines = append(lines, word)
			room = width - size
		}
	}
	return lines
}
