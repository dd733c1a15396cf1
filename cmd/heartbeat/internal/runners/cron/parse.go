// Package cron parses crontab expressions and computes their run times.
//
// Debian's cron (Vixie cron) is the reference. The Go libraries descend from robfig/cron, which differs from it in how
// the day fields combine, in the steps that it accepts, and around daylight saving time.
package cron

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

const maxLength = 1024

// set has bit n for the value n.
type set uint64

func (s set) has(n int) bool { return s>>n&1 == 1 }

// Schedule is a parsed expression.
type Schedule struct {
	second, minute, hour, day, month, weekday set
	// eitherDay means that neither day field begins with *, so one match is enough.
	eitherDay bool
	// fixed means that neither the minute nor the hour begins with *. Only then are clock changes compensated.
	fixed bool
}

type field struct {
	name     string
	min, max int
	cycle    int      // the number of distinct values: Sunday is both 0 and 7
	names    []string // from min
}

var fields = [6]field{
	{"second", 0, 59, 60, nil},
	{"minute", 0, 59, 60, nil},
	{"hour", 0, 23, 24, nil},
	{"day of the month", 1, 31, 31, nil},
	{"month", 1, 12, 12, strings.Fields("january february march april may june july august september october november december")},
	{"day of the week", 0, 7, 7, strings.Fields("sunday monday tuesday wednesday thursday friday saturday")},
}

var shortcuts = map[string]string{
	"@hourly": "0 * * * *", "@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@weekly": "0 0 * * 0",
	"@monthly": "0 0 1 * *", "@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *",
}

// Parse reads five fields, six of which the first is the second, or a shortcut such as @daily.
func Parse(expression string) (Schedule, error) {
	if len(expression) > maxLength {
		return Schedule{}, fmt.Errorf("the schedule has %d bytes, and the limit is %d", len(expression), maxLength)
	}
	words := strings.Fields(strings.ToLower(expression))
	if len(words) == 1 && shortcuts[words[0]] != "" {
		words = strings.Fields(shortcuts[words[0]])
	}
	if slices.ContainsFunc(words[:min(len(words), len(fields))], hasEmptyItem) {
		return Schedule{}, fmt.Errorf("%.80q has a list with an empty item: write 1,3 without spaces or extra commas", expression)
	}
	if err := otherDialect(words); err != nil {
		return Schedule{}, fmt.Errorf("%.80q %w", expression, err)
	}
	s, err := parseFields(words)
	if err != nil {
		return s, fmt.Errorf(`%.80q is not a cron expression such as "0 2 * * *": %w`, expression, err)
	}
	return s, nil
}

// hasEmptyItem finds the trace of a space beside a comma, which shifts the fields.
func hasEmptyItem(list string) bool { return slices.Contains(strings.Split(list, ","), "") }

// HasSeconds reports whether a valid expression has six fields.
func HasSeconds(expression string) bool { return len(strings.Fields(expression)) == len(fields) }

func parseFields(words []string) (s Schedule, err error) {
	if len(words) == 5 {
		words = slices.Concat([]string{"0"}, words)
	}
	if len(words) != 6 {
		return s, errors.New("expected five fields: minute, hour, day of the month, month and day of the week")
	}
	for i, into := range []*set{&s.second, &s.minute, &s.hour, &s.day, &s.month, &s.weekday} {
		if *into, err = fields[i].parse(words[i]); err != nil {
			return s, fmt.Errorf("%s: %w", fields[i].name, err)
		}
	}
	star := func(i int) bool { return words[i][0] == '*' || words[i][0] == '?' }
	s.fixed, s.eitherDay = !star(1) && !star(2), !star(3) && !star(5)
	return s, nil
}

// parse reads a list of ranges. Beyond cron, ? is *, 5/15 runs from 5 to the maximum, and a range may wrap around.
func (f field) parse(list string) (values set, err error) {
	for item := range strings.SplitSeq(list, ",") {
		span, stepText, stepped := strings.Cut(item, "/")
		first, last, step := f.min, f.max, uint64(1)
		if span != "*" && span != "?" {
			from, to, isRange := strings.Cut(span, "-")
			if first, err = f.value(from); err == nil && isRange {
				last, err = f.value(to)
			} else if !stepped {
				last = first
			}
			if err != nil {
				return 0, err
			}
		}
		if stepped {
			if step, err = strconv.ParseUint(stepText, 10, 30); err != nil || step == 0 {
				return 0, fmt.Errorf("the step %.20q is not a positive number", stepText)
			}
		}
		if last < first {
			last += f.cycle
		}
		for n := first; n <= last; n += int(step) {
			values |= 1 << (f.min + (n-f.min)%f.cycle)
		}
	}
	return values, nil
}

func (f field) value(text string) (int, error) {
	if i := slices.IndexFunc(f.names, func(name string) bool { return text == name || text == name[:3] }); i >= 0 {
		return f.min + i, nil
	}
	if n, err := strconv.ParseUint(text, 10, 8); err == nil && int(n) >= f.min && int(n) <= f.max {
		return int(n), nil
	}
	if f.names != nil {
		return 0, fmt.Errorf("%.20q is not a number from %d to %d or a name such as %.3s", text, f.min, f.max, f.names[1])
	}
	return 0, fmt.Errorf("%.20q is not a number from %d to %d", text, f.min, f.max)
}
