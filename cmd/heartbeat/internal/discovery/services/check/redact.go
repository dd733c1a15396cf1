package check

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
)

const (
	redacted   = "[redacted]"
	secretName = `(?:passw(?:or)?d|passphrase|[-_]pass|\bpwd|_pwd|secret|token|(?:api|access|secret|private)[-_]?key|` +
		`credentials?|[-_]auth|signature)`
	secretValue = `("[^"]*"|'[^']*'|[^\s"'&]+)`
)

// patterns find credentials by their context. The first group of each is the secret.
var patterns = sync.OnceValue(func() (p struct{ text, arguments []*regexp.Regexp }) {
	p.text = []*regexp.Regexp{
		regexp.MustCompile(`://[^\s/:@]*:(\S+)@`),
		regexp.MustCompile(`://([^\s/:@]+)@`),
		regexp.MustCompile(`\w:(\S+)@(?:tcp|unix)\(`), // a MySQL DSN
		regexp.MustCompile(`(?i)(?:authorization|cookie)["']?\s*[=:]\s*["']?(?:(?:bearer|basic) +)?([^"'\n]+)`),
		regexp.MustCompile(`(?i)\bbearer +` + secretValue),
		regexp.MustCompile(`(?i)(?:` + secretName + `["']?\s*[=:] *|(?:\b|_)(?:key|pass|auth|sig)=)` + secretValue),
		regexp.MustCompile(`(?i)\s-[\w-]*` + secretName + `\s+` + secretValue),
	}
	// redis-cli -a, mysql -p and curl -u. After -p, a number is a port and /... is a path.
	p.arguments = append(slices.Clip(p.text),
		regexp.MustCompile(`\s-a\s+`+secretValue),
		regexp.MustCompile(`\s-p\s*["']?(\d*[^\s\d/"'-][^\s"']*)`),
		regexp.MustCompile(`\s(?:-u|--user)[\s=][^\s:]*:([^\s"']+)`))
	return p
})

// Redact replaces the credentials that it recognizes in text.
func Redact(text string) string {
	for _, p := range patterns().text {
		for _, at := range slices.Backward(p.FindAllStringSubmatchIndex(text, -1)) {
			text = text[:at[2]] + redacted + text[at[3]:]
		}
	}
	return text
}

// Credentials returns the credentials that it recognizes in a URL, a command line or an assignment.
func Credentials(text string) []string { return find(text, patterns().arguments) }

func find(source string, patterns []*regexp.Regexp) (secrets []string) {
	for _, p := range patterns {
		for _, match := range p.FindAllStringSubmatch(source, -1) {
			// Shorter values would match ordinary words and numbers.
			if secret := strings.Trim(match[1], `"';`); len(secret) >= 4 {
				secrets = append(secrets, secret)
			}
		}
	}
	return secrets
}

// redact also replaces the credentials that the check was given, which its output may repeat without a label.
func (c Check) redact(text string) string {
	var secrets []string
	collect := func(source string, patterns []*regexp.Regexp) { secrets = append(secrets, find(source, patterns)...) }
	collect(c.HTTP+"\n"+strings.Join(c.Run, "\n"), patterns().arguments)
	for name, value := range c.Headers {
		collect(name+": "+value, patterns().text)
	}
	for _, variable := range os.Environ() {
		// The agent's environment is large, and only values that occur in the text matter.
		name, value, _ := strings.Cut(variable, "=")
		if name != "PWD" && (strings.Contains(text, value) || strings.Contains(value, "@")) {
			collect(name+`="`+value+`"`, patterns().text)
		}
	}
	slices.SortFunc(secrets, func(a, b string) int { return len(b) - len(a) }) // one may contain another
	var pairs []string
	for _, secret := range secrets {
		pairs = append(pairs, secret, redacted)
	}
	return Redact(strings.NewReplacer(pairs...).Replace(text))
}
