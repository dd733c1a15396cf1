package render

import (
	"bytes"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"unicode"
)

// Tags are tags with sanitized keys and values.
type Tags map[string]string

// harmless replaces every character that could be syntax in a configuration file.
func harmless(text string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("._-:/@+,", r) {
			return r
		}
		return '_'
	}, text)
}

func (e *execution) sanitize(text, origin string) string {
	safe := harmless(text)
	if e.verbatim || safe == text {
		return text
	}
	e.altered[text] = origin
	return safe
}

// sanitizeTags resolves colliding keys in favor of the one that needs no change, or else the first in sort order.
func (e *execution) sanitizeTags(tags map[string]string) Tags {
	safe := make(Tags, len(tags))
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		name := e.sanitize(key, "tag key")
		if _, taken := safe[name]; !taken || name == key {
			safe[name] = e.sanitize(tags[key], "tag "+name+":")
		}
	}
	return safe
}

// warnAltered names the altered texts in content, or all of them if the template has only compared or split them.
func (e *execution) warnAltered(content []byte) {
	shown := maps.Clone(e.altered)
	maps.DeleteFunc(shown, func(text, _ string) bool { return !bytes.Contains(content, []byte(harmless(text))) })
	if len(shown) == 0 {
		shown = e.altered
	}
	for text, origin := range shown {
		e.warn("%s %.80q was changed to %.80q; to keep it, pass .RawTags or .RawNode to a quote function",
			origin, text, harmless(text))
	}
}

// index is the built-in function of that name, except that it also finds a tag by its original key.
func index(item reflect.Value, keys ...reflect.Value) (reflect.Value, error) {
	for _, key := range keys {
		switch kind := item.Kind(); {
		case kind == reflect.Map && key.Kind() == reflect.String:
			value := item.MapIndex(key)
			if !value.IsValid() {
				tags, _ := item.Interface().(Tags)
				value = reflect.ValueOf(tags[harmless(key.String())])
			}
			item = value
		case kind != reflect.Slice && kind != reflect.String || !key.CanInt():
			return item, fmt.Errorf("cannot index a %s with %v", kind, key)
		case key.Int() < 0 || key.Int() >= int64(item.Len()):
			return item, fmt.Errorf("index %d is out of range: the length is %d", key.Int(), item.Len())
		default:
			item = item.Index(int(key.Int()))
		}
	}
	return item, nil
}

// quote returns a string literal for JSON, YAML and TOML. encoding/json would leave DEL and NEL, which YAML rejects
// or folds. The result has no {{, because Traefik evaluates its files as Go templates.
func quote(text string) string {
	var out strings.Builder
	for i, r := range text {
		switch {
		case r == '"' || r == '\\':
			out.WriteString(`\` + string(r))
		case r <= 0xffff && !unicode.IsPrint(r), strings.HasPrefix(text[i:], "{{"):
			fmt.Fprintf(&out, `\u%04x`, r)
		default:
			out.WriteRune(r)
		}
	}
	return `"` + out.String() + `"`
}

func singleQuote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

func (e *execution) quoteShell(text string) string { return singleQuote(e.quotable(text, "")) }

// quoteHAProxy replaces %. HAProxy evaluates it after unquoting in the arguments that are log formats, such as a header's
// value, and would keep the escape %% doubled in all others.
func (e *execution) quoteHAProxy(text string) string {
	if strings.Contains(text, "%") {
		e.warn("quoteHAProxy replaces %%; to keep it in an argument that is not a log format, such as an ACL's, use quoteShell")
	}
	return singleQuote(e.quotable(text, "%"))
}

// quoteNginx replaces $, for which nginx has no escape.
func (e *execution) quoteNginx(text string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(e.quotable(text, "$")) + `"`
}

// quotable replaces control characters and the forbidden ones. Failing would let one tag block the whole file.
func (e *execution) quotable(text, forbidden string) string {
	safe := strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || strings.ContainsRune(forbidden, r) {
			return '_'
		}
		return r
	}, text)
	if safe != text {
		e.warn("%.80q was changed to %.80q: it cannot be quoted safely in this format", text, safe)
	}
	return safe
}
