package bundle

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"maps"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"heartbeat/cmd/heartbeat/internal/discovery/services/check"
	"heartbeat/gossip/usertext"
	"heartbeat/gossip/usertext/yamltext"
)

const (
	redacted = "[redacted]"
	// minSecret is the shortest value that is searched for. Shorter ones would match ordinary words and numbers.
	minSecret = 6
)

var (
	// harmless are the keys of service and task files whose values a bundle shows.
	harmless = strings.Fields(`name id address port protocol weight pass fail none remove_after tcp grpc ttl method status
		tls tls_verify tls_allow_expired strict every timeout dev user schedule timezone service lease priority tries
		overdue file kind`)
	// opaque are the keys below which users choose the keys too.
	opaque = []string{"headers", "env", "body", "tags"}

	secretName = usertext.Pattern(`(?i)pass(w|phr|$)|_pwd|secret|token|key$|credential|auth($|oriz)|cookie|signature|_invite$`)
	word       = usertext.Pattern(`[\w+.~%-]{8,}`)
	base64Word = usertext.Pattern(`[\w+/=.~-]{16,}`)
	digit      = usertext.Pattern(`\d`)
	letter     = usertext.Pattern(`[A-Za-z]`)
	// shapes are secrets that need no context: gossip keys of 128 and 256 bits, JWTs and private keys.
	shapes = usertext.Pattern(`[A-Za-z0-9+/]{43}=|[A-Za-z0-9+/]{22}==|eyJ[\w-]+\.[\w-]+\.[\w-]*|` +
		`(?s:-----BEGIN [A-Z ]*PRIVATE KEY-----.*?(?:-----END [A-Z ]*-----|$))`)
	jsonString = usertext.Pattern(`("(?:[^"\\]|\\.)*")(?:(\s*:\s*)("(?:[^"\\]|\\.)*"))?`)
)

var (
	announcementLine = usertext.Pattern(`(?m)^.*(?:"event":"|event=)announcement\b.*$`)
	// sessionPath matches a request for one session in the audit log, which escapes paths and may cut them short.
	sessionPath = usertext.Pattern(`(/v1/sessions/)[^\s"\\]+?((?:/close|/owner)?(?:[\s"\\]|$))`)
)

// withoutApplicationText removes announcements and session IDs from a log.
func withoutApplicationText(log []byte) []byte {
	log = announcementLine().ReplaceAll(log, []byte(`{"event":"announcement","message":"`+redacted+`"}`))
	return sessionPath().ReplaceAllFunc(log, func(match []byte) []byte {
		if slices.Contains(sessionRoutes, strings.TrimRight(string(match[len("/v1/sessions/"):]), "\"\\ \t\r\n")) {
			return match
		}
		return sessionPath().ReplaceAll(match, []byte("${1}"+redacted+"${2}"))
	})
}

// sessionRoutes are the paths below /v1/sessions/ that have no ID.
var sessionRoutes = strings.Fields(`beat events open close releases releases/claim releases/ack releases/retry
	releases/discard {id}/close {id}/owner`)

// withoutReleaseErrors removes a releaser's last error from a status. It names the session, and may say anything else.
func withoutReleaseErrors(data []byte) ([]byte, error) {
	var status map[string]any // not the API's type, which would drop the fields of a later release
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	if err := decoder.Decode(&status); err != nil {
		return nil, err
	}
	problems, _ := status["problems"].([]any)
	for _, p := range problems {
		if problem, _ := p.(map[string]any); problem["code"] == "release_backlog" {
			problem["message"] = "session releases are stuck: " + redacted
			if args, ok := problem["args"].(map[string]any); ok {
				args["error"] = redacted
			}
		}
	}
	return json.Marshal(status)
}

// secrets is a set of values that must appear nowhere.
type secrets map[string]bool

func (s secrets) add(values ...string) {
	for _, v := range values {
		if v = strings.TrimSpace(v); len(v) >= minSecret {
			s[v] = true
		}
	}
}

// fromText adds labeled credentials, and the words that look generated rather than written.
func (s secrets) fromText(text string) {
	for _, secret := range check.Credentials(" " + text) {
		s[secret] = true
	}
	for _, w := range word().FindAllString(text, -1) {
		if letter().MatchString(w) && (digit().MatchString(w) || len(w) >= 20) {
			s.add(w)
		}
	}
}

func (s secrets) fromSecretFile(text string) {
	s.add(text)
	s.add(base64Word().FindAllString(text, -1)...)
}

func (s secrets) fromEnvironment(env []string) {
	for _, variable := range env {
		name, value, _ := strings.Cut(variable, "=")
		if secretName().MatchString(name) && !strings.HasSuffix(name, "_FILE") {
			s.add(value)
		}
		s.add(check.Credentials(value)...)
	}
}

// outline returns a YAML or JSON file without its comments and with only the harmless values.
func (s secrets) outline(data []byte) ([]byte, error) {
	for line := range strings.Lines(string(data)) { // the only search that a file with a syntax error gets
		for _, secret := range check.Credentials(line) {
			if digit().MatchString(secret) || len(secret) >= 12 { // not the "true" of `pass: true`
				s.add(secret)
			}
		}
	}
	root, err := yamltext.Parse(data)
	if err != nil {
		s.fromText(string(data))
		return nil, errors.New("it has a syntax error, so its secrets cannot be told from the rest")
	}
	return s.dump(root)
}

func (s secrets) dump(root *yaml.Node) ([]byte, error) {
	if yamltext.IsNull(root) {
		return nil, nil
	}
	return yaml.Dump(s.strip(root, "", ""), yaml.WithV4Defaults(), yaml.WithLineWidth(-1))
}

// strip returns a copy of n, which is the value of key, or of something inside the opaque section.
func (s secrets) strip(n *yaml.Node, key, section string) any {
	if section == "" && slices.Contains(opaque, key) {
		section = key
	}
	switch n.Kind {
	case yaml.MappingNode:
		out := map[string]any{}
		for pair := range slices.Chunk(n.Content, 2) {
			out[pair[0].Value] = s.strip(pair[1], strings.ToLower(pair[0].Value), section)
		}
		return out
	case yaml.SequenceNode:
		var out []any
		var words []string
		for _, item := range n.Content {
			out, words = append(out, s.strip(item, key, section)), append(words, item.Value)
		}
		s.add(check.Credentials(strings.Join(words, " "))...) // a flag and its value are separate items
		return out
	}
	switch {
	case section == "" && slices.Contains(harmless, key):
		return n.Value
	case section == "tags" && !secretName().MatchString(key):
		// Members see tags anyway, and the member list is of little use without them.
	case section != "":
		s.add(n.Value)
		s.fromText(key + ": " + n.Value)
	case key == "http":
		if u, err := url.Parse(n.Value); err == nil && u.Hostname() != "" {
			password, _ := u.User.Password()
			s.add(password)
			for _, values := range u.Query() {
				s.add(values...)
			}
			s.fromText(u.Scheme + "://" + u.User.String() + "@" + u.RequestURI())
			return u.Scheme + "://" + u.Host + "/" + redacted
		}
		s.fromText(n.Value)
	default:
		s.fromText(n.Value)
	}
	return redacted
}

// scrubber removes the known secrets, everything that looks like one, and the output of checks.
type scrubber struct{ known *strings.Replacer }

func (s secrets) scrubber() scrubber {
	forms := secrets{}
	for secret := range s {
		quoted := strconv.Quote(secret)
		for _, form := range []string{secret, quoted[1 : len(quoted)-1], url.QueryEscape(secret), url.PathEscape(secret),
			base64.StdEncoding.EncodeToString([]byte(secret))} {
			forms[form] = true
		}
	}
	var pairs []string
	// Longest first, because one may contain another.
	for _, form := range slices.SortedFunc(maps.Keys(forms), func(a, b string) int { return len(b) - len(a) }) {
		pairs = append(pairs, form, redacted)
	}
	return scrubber{strings.NewReplacer(pairs...)}
}

func (s scrubber) text(text string) string {
	text = check.WithoutOutput(text) // first, because a replacement could hide where the output begins
	return check.Redact(shapes().ReplaceAllString(s.known.Replace(text), redacted))
}

// file scrubs JSON string by string, which undoes its escapes and leaves it valid.
func (s scrubber) file(name string, data []byte) []byte {
	ext := path.Ext(name)
	if ext != ".json" && ext != ".jsonl" {
		return []byte(s.text(string(data)))
	}
	var out bytes.Buffer
	documents := bytes.Lines(data)
	if json.Valid(data) {
		documents = slices.Values([][]byte{data})
	}
	scrubbed := map[string]string{} // most strings repeat, and the patterns are slow
	for document := range documents {
		if !json.Valid(document) {
			out.WriteString(s.text(string(document)))
			continue
		}
		clean := jsonString().ReplaceAllStringFunc(string(document), func(match string) string {
			if _, ok := scrubbed[match]; !ok {
				scrubbed[match] = s.field(jsonString().FindStringSubmatch(match))
			}
			return scrubbed[match]
		})
		if ext == ".jsonl" || json.Indent(&out, []byte(clean), "", "  ") != nil {
			out.WriteString(clean)
		}
	}
	return out.Bytes()
}

// field scrubs a match of jsonString: a string, or a key with a string as its value.
func (s scrubber) field(match []string) string {
	scrub := func(quoted string) string {
		var text string
		_ = json.Unmarshal([]byte(quoted), &text) // the document is valid
		data, _ := json.Marshal(s.text(text))
		return string(data)
	}
	switch key := match[1]; {
	case match[3] == "":
		return scrub(key)
	case secretName().MatchString(strings.Trim(key, `"`)):
		return scrub(key) + match[2] + `"` + redacted + `"`
	default:
		return scrub(key) + match[2] + scrub(match[3])
	}
}
