package cron

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"heartbeat/gossip/usertext"
)

var (
	year      = usertext.Pattern(`^(19|2\d)\d\d\b`)
	quartzDay = usertext.Pattern(`(^|,)(l|lw|l-\d+|\d+w|(\d|sun|mon|tue|wed|thu|fri|sat)(l|#\d))(,|$)`)
	jenkins   = usertext.Pattern(`^h($|[(/])`)
	random    = usertext.Pattern(`^\d*~`)
	systemd   = usertext.Pattern(`^(minutely|hourly|daily|weekly|monthly|yearly)$|^[\d*,.]+:[\d*]`)
	dayNumber = usertext.Pattern(`(^|[,-])\d`)
)

// otherDialect recognizes the expressions of other schedulers, some of which would parse and mean other times. The
// words are in lower case. The error continues a sentence that begins with the expression.
func otherDialect(words []string) error {
	if len(words) == 0 {
		return nil
	}
	n, first := len(words), words[0]
	some := func(pattern *regexp.Regexp) bool { return slices.ContainsFunc(words[:min(n, 6)], pattern.MatchString) }
	switch {
	case strings.HasPrefix(first, "tz="), strings.HasPrefix(first, "cron_tz="):
		return errors.New("names a time zone: give it with the key timezone")
	case first == "@every":
		return errors.New(`does not give all hosts the same times: use an expression such as "*/5 * * * *"`)
	case first == "@reboot":
		return errors.New("is not a time that hosts share: use a systemd unit, or declare the command under leaders")
	case shortcuts[first] != "":
		return errors.New("has more than a schedule: give the command and the user with their own keys")
	case first[0] == '@':
		return errors.New("is not one of @hourly, @daily, @weekly, @monthly and @yearly")
	case strings.HasPrefix(first, "cron("), strings.HasPrefix(first, "rate("),
		n == 6 && (words[2] == "?" || words[4] == "?" || year().MatchString(words[5])):
		return errors.New(`is in the dialect of AWS EventBridge: write five fields without the year, such as "0 2 * * *", ` +
			"give weekdays by name because AWS counts from Sunday as 1, and set timezone: UTC")
	case n == 7 && (words[3] == "?" || words[5] == "?" || year().MatchString(words[6])):
		return errors.New("is in the dialect of Quartz: remove the year, and give weekdays by name")
	case some(quartzDay()):
		return errors.New(`is in the dialect of Quartz: cron has no L, W or #; "0 2 1-7 * */7" is the first Sunday of a month`)
	case n == 6 && words[3] == "?" && dayNumber().MatchString(words[5]):
		return errors.New("is ambiguous, because day 1 is Sunday in the dialect of Quartz and Monday in cron: give weekdays by name")
	case some(jenkins()):
		return errors.New("is in the dialect of Jenkins: replace H with a number")
	case some(random()):
		return errors.New("is in the dialect of cronie or OpenBSD: replace ~ with a number, so that all hosts have the same times")
	case n < 5 && some(systemd()):
		return errors.New(`is in the dialect of systemd timers: use an expression such as "0 2 * * *" or "@daily"`)
	case n > 5 && hasCommand(words):
		return errors.New("has more than a schedule: give the command and the user with their own keys")
	}
	return nil
}

// hasCommand reports whether five valid fields are followed by a word that is not a field, as in a crontab line.
func hasCommand(words []string) bool {
	_, five := parseFields(words[:5])
	_, sixth := fields[5].parse(words[5])
	return five == nil && sixth != nil && !strings.ContainsAny(words[5][:1], "*0123456789")
}
