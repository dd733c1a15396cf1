// Package setting lets a program write each of its settings down once, in a
// table: where it is kept, what values it takes, its defaults and what it does.
// Files, environment variables, flags, checks and documentation follow from that.
package setting

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"

	"heartbeat/gossip/usertext"
)

// Of is one setting of a configuration C, with all that there is to say about it.
type Of[C any] struct {
	// Key is the dotted name, such as "probe.interval".
	Key string
	// Kind says what values look like: "duration", "int", "bool", "string",
	// "choice", "path", "tags", "networks" or "list".
	Kind string
	// Bounds says which values are allowed. That of a duration or an int is read
	// by Check, "10ms to 1h", and that of a choice by Set, "lan, wan or local"; all
	// others are for people. Empty: any.
	Bounds string
	// Default is the value unless another is given, written as people do. WAN and
	// Local are those of these profiles, empty where they do not differ.
	Default, WAN, Local string
	// Text says what the setting does and what each direction costs. Its first
	// sentence makes sense alone. Line ends in it mean nothing.
	Text string
	// Deprecated says what to use instead; empty when there is nothing better.
	Deprecated string
	// Reload tells that a running agent can take over a new value.
	Reload bool

	// Field points to the value in a configuration: a *time.Duration, *int, *bool,
	// *string or a Value.
	Field func(*C) any
	// Fits says what is wrong with a value that is within Bounds; nil: nothing.
	Fits func(*C) error
}

// Value is a field that is read and shown in its own way.
type Value interface {
	// String returns the value as text that Set reads back.
	String() string
	// Set changes the value, or says why the text is none.
	Set(text string) error
}

// Get returns the value in c as text that Set reads back.
func (s Of[C]) Get(c *C) string {
	switch v := s.Field(c).(type) {
	case *time.Duration:
		return v.String()
	case *int:
		return strconv.Itoa(*v)
	case *bool:
		return strconv.FormatBool(*v)
	case *string:
		return *v
	case Value:
		return v.String()
	default:
		panic(fmt.Sprintf("setting %s: a field cannot be a %T", s.Key, v))
	}
}

// Set changes the value in c to what text says. After an error c is as it was.
func (s Of[C]) Set(c *C, text string) error {
	switch v := s.Field(c).(type) {
	case *time.Duration:
		return assign(v, text, usertext.Duration)
	case *int:
		return assign(v, text, usertext.Int)
	case *bool:
		return assign(v, text, usertext.Bool)
	case *string:
		return assign(v, text, s.word)
	case Value:
		return v.Set(text)
	default:
		panic(fmt.Sprintf("setting %s: a field cannot be a %T", s.Key, v))
	}
}

func assign[T any](to *T, text string, read func(string) (T, error)) error {
	v, err := read(text)
	if err == nil {
		*to = v
	}
	return err
}

// word is the text itself, or the choice that it means.
func (s Of[C]) word(text string) (string, error) {
	if s.Kind != "choice" {
		return text, nil
	}
	known, ok := usertext.Choice(text, s.Choices())
	if !ok {
		return "", fmt.Errorf("%q is not valid: choose %s", text, s.Bounds)
	}
	return known, nil
}

// Choices are the words that a choice can be.
func (s Of[C]) Choices() []string {
	return strings.Split(strings.Replace(s.Bounds, " or ", ", ", 1), ", ")
}

// Check says what is wrong with the value in c; nil when it fits.
func (s Of[C]) Check(c *C) error {
	var err error
	switch v := s.Field(c).(type) {
	case *time.Duration:
		err = within(*v, s.Bounds, usertext.Duration)
	case *int:
		err = within(*v, s.Bounds, usertext.Int)
	}
	if err == nil && s.Fits != nil {
		err = s.Fits(c)
	}
	return err
}

func within[T int | time.Duration](v T, bounds string, read func(string) (T, error)) error {
	least, most, _ := strings.Cut(bounds, " to ")
	lo, errLo := read(least)
	hi, errHi := read(most)
	if errLo != nil || errHi != nil {
		panic(fmt.Sprintf("invalid bounds %q", bounds))
	}
	if v < lo || v > hi {
		return fmt.Errorf("%v is out of range: %s", v, bounds)
	}
	return nil
}

// Reset gives the setting in c its default of a profile: lan, wan or local.
func (s Of[C]) Reset(c *C, profile string) {
	text := s.Default
	switch {
	case profile == "wan" && s.WAN != "":
		text = s.WAN
	case profile == "local" && s.Local != "":
		text = s.Local
	}
	if text == "" { // the zero value, without a map or a slice that copies would share
		return
	}
	if err := s.Set(c, text); err != nil {
		panic(fmt.Sprintf("the default of %s: %v", s.Key, err))
	}
}

// Help is the first sentence of the text, as a part of a line: it begins with a
// small letter, unless with a word such as TCP, and has no full stop.
func (s Of[C]) Help() string {
	first, _, _ := strings.Cut(strings.Join(strings.Fields(s.Text), " "), ". ")
	letters := []rune(strings.TrimSuffix(first, "."))
	if len(letters) > 1 && !unicode.IsUpper(letters[1]) {
		letters[0] = unicode.ToLower(letters[0])
	}
	return string(letters)
}

// Env is the name of the environment variable of the setting.
func (s Of[C]) Env() string {
	return "HEARTBEAT_" + strings.ToUpper(strings.ReplaceAll(s.Key, ".", "_"))
}

// Many tells whether the setting holds several values: a list or a map in the
// file, separated by commas elsewhere.
func (s Of[C]) Many() bool {
	return s.Kind == "tags" || s.Kind == "networks" || s.Kind == "list"
}
