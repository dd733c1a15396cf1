package config

import (
	"cmp"
	"errors"
	"slices"
	"strings"
)

// Problem is one thing that is wrong with the configuration.
type Problem struct {
	// Source is where it was written: "agent.yaml:12:5", "environment variable
	// HEARTBEAT_PROBE_INTERVAL", "flag --set probe.interval"; empty when the
	// default itself does not fit.
	Source string
	// Err says what is wrong.
	Err error

	line, column int // in the file, for sorting
}

func (p Problem) String() string {
	if p.Source == "" {
		return p.Err.Error()
	}
	return p.Source + ": " + p.Err.Error()
}

// Error reports everything that is wrong with a configuration at once, one
// problem a line. Nothing of such a configuration is used.
type Error struct {
	Problems []Problem
}

// maxProblems is how many problems an Error shows.
const maxProblems = 100

func (e *Error) Error() string {
	var lines []string
	for _, p := range e.Problems[:min(len(e.Problems), maxProblems)] {
		lines = append(lines, p.String())
	}
	if len(e.Problems) > maxProblems {
		lines = append(lines, "there are more problems: fix these first")
	}
	return strings.Join(lines, "\n")
}

// Unwrap returns the causes.
func (e *Error) Unwrap() []error {
	errs := make([]error, len(e.Problems))
	for i, p := range e.Problems {
		errs[i] = p.Err
	}
	return errs
}

// sortByPosition orders problems as a reader meets them: those of the file by
// place, then the others as they are.
func sortByPosition(problems []Problem) {
	slices.SortStableFunc(problems, func(a, b Problem) int {
		if inFile := cmp.Compare(min(b.line, 1), min(a.line, 1)); inFile != 0 {
			return inFile
		}
		return cmp.Or(cmp.Compare(a.line, b.line), cmp.Compare(a.column, b.column))
	})
}

// listError puts the errors about the values of one list into one line.
func listError(errs []error) error {
	texts := make([]string, len(errs))
	for i, err := range errs {
		texts[i] = err.Error()
	}
	return errors.New(strings.Join(texts, "; "))
}

// Join merges the problems of several errors into one *Error. It returns nil if all errors are nil.
func Join(errs ...error) error {
	var all []Problem
	for _, err := range errs {
		if list, ok := errors.AsType[*Error](err); ok {
			all = append(all, list.Problems...)
		} else if err != nil {
			all = append(all, Problem{Err: err})
		}
	}
	if len(all) == 0 {
		return nil
	}
	return &Error{Problems: all}
}
