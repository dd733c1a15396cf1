package httpapi

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"heartbeat/gossip"
	"heartbeat/gossip/usertext"
	"heartbeat/membership"
)

// readQuery parses a query and refuses parameters that the route does not
// have: a misspelt filter would otherwise select everything.
func readQuery(raw string, known ...string) (url.Values, error) {
	if raw == "" {
		return nil, nil
	}
	q, err := url.ParseQuery(raw)
	if err != nil {
		return nil, badRequest("the query cannot be parsed", "escape its values")
	}
	for name, values := range q {
		if slices.ContainsFunc(values, func(v string) bool { return !utf8.ValidString(v) }) {
			return nil, badRequest(fmt.Sprintf("the value of query parameter %.64q is not UTF-8 text", name), "write it in UTF-8")
		}
		if !slices.Contains(known, name) {
			return nil, badRequest(fmt.Sprintf("unknown query parameter %.64q", name)+gossip.Nearest(clip(name), known),
				"use one of "+orNone(known))
		}
	}
	return q, nil
}

// clip bounds what is compared with known names.
func clip(text string) string { return text[:min(len(text), 64)] }

func orNone(names []string) string {
	return cmp.Or(strings.Join(names, ", "), "none")
}

// memberFilter is a Filter ready for use.
type memberFilter struct {
	states []membership.State // empty: all
	name   *regexp.Regexp     // nil: all
	tags   []tagFilter
}

type tagFilter struct {
	key   string
	value *regexp.Regexp
}

// readFilter reads state (comma-separated, repeatable), name (a pattern) and
// tag (key=pattern, repeatable).
func readFilter(q url.Values) (memberFilter, error) {
	var f memberFilter
	for _, list := range q["state"] {
		for name := range strings.SplitSeq(list, ",") {
			state, err := membership.ParseState(strings.TrimSpace(name))
			if err != nil {
				return f, badRequest(fmt.Sprintf("state %.32q is not known", name), "use alive, suspect, failed or left")
			}
			f.states = append(f.states, state)
		}
	}
	if pattern := q.Get("name"); pattern != "" {
		var err error
		if f.name, err = compileGlob(pattern); err != nil {
			return f, err
		}
	}
	if len(q["name"]) > 1 {
		return f, badRequest("name is given more than once", "use one pattern with * and ?")
	}
	if len(q["tag"]) > maxTagFilters {
		return f, badRequest(fmt.Sprintf("too many tag conditions (%d)", len(q["tag"])), fmt.Sprintf("use at most %d", maxTagFilters))
	}
	for _, pair := range q["tag"] {
		key, pattern, ok := strings.Cut(pair, "=")
		if !ok || key == "" {
			return f, badRequest(fmt.Sprintf("tag condition %.64q is not of the form key=pattern", pair), "use tag=key=* for any value")
		}
		value, err := compileGlob(pattern)
		if err != nil {
			return f, err
		}
		f.tags = append(f.tags, tagFilter{key, value})
	}
	return f, nil
}

// maxPattern bounds a pattern, in bytes: the time of a match grows with it.
const maxPattern = 256

// compileGlob reads a pattern of * (any characters) and ? (one). path.Match is
// not used because there * stops at slashes, which tags may hold.
func compileGlob(pattern string) (*regexp.Regexp, error) {
	if len(pattern) > maxPattern {
		return nil, badRequest(fmt.Sprintf("pattern %.64q is longer than %d bytes", pattern, maxPattern), "* matches any characters and ? matches one")
	}
	expr := regexp.QuoteMeta(pattern)
	expr = strings.ReplaceAll(expr, `\*`, `.*`)
	expr = strings.ReplaceAll(expr, `\?`, `.`)
	return regexp.MustCompile(`(?s)^` + expr + `$`), nil
}

func (f memberFilter) match(m membership.Member) bool {
	if len(f.states) > 0 && !slices.Contains(f.states, m.State) {
		return false
	}
	if f.name != nil && !f.name.MatchString(m.Name) {
		return false
	}
	return f.matchTags(m.Tags)
}

func (f memberFilter) matchTags(tags map[string]string) bool {
	for _, t := range f.tags {
		if value, ok := tags[t.key]; !ok || !t.value.MatchString(value) {
			return false
		}
	}
	return true
}

// readEvery reads how often a stream is to do something, from each second to once
// in most; usual when the parameter is absent.
func readEvery(q url.Values, param string, most, usual time.Duration) (time.Duration, error) {
	if !q.Has(param) {
		return usual, nil
	}
	every, err := usertext.Duration(q.Get(param))
	if err != nil || every < time.Second || every > most {
		return 0, badRequest(fmt.Sprintf("%s %.32q is not a duration from 1s to %v", param, q.Get(param), most), "use a value such as "+param+"=3s")
	}
	return every, nil
}

// maxBacklog bounds how many events a stream may begin with.
const maxBacklog = 1 << 20

// readBacklog reads how many of the newest events are wanted; 0 when the
// parameter is absent.
func readBacklog(q url.Values) (uint64, error) {
	text := q.Get("backlog")
	if text == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n > maxBacklog {
		return 0, badRequest(fmt.Sprintf("backlog %.32q is not a whole number up to %d", text, maxBacklog), "omit it to start with the next event")
	}
	return n, nil
}

// eventID names an event across runs of the node: <epoch>-<number>.
func eventID(epoch string, n uint64) string { return epoch + "-" + strconv.FormatUint(n, 10) }

// parseEventID is the inverse of eventID.
func parseEventID(id string) (epoch string, n uint64, err error) {
	i := strings.LastIndexByte(id, '-')
	if i > 0 && len(id) <= 128 {
		if n, err = strconv.ParseUint(id[i+1:], 10, 64); err == nil {
			return id[:i], n, nil
		}
	}
	return "", 0, badRequest(fmt.Sprintf("event id %.64q is not of the form epoch-number", id), "give an event's id, a duration such as 12h, or an RFC 3339 time")
}
