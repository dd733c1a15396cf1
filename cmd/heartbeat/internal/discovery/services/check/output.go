package check

import "heartbeat/gossip/usertext"

// withOutput matches a reason in which a release up to 0.13.0 has put a program's output after its own words, or
// has quoted a server's response.
var withOutput = usertext.Pattern(
	`(: (?:exit \d|timed out after|terminated by signal:)[^:(\n]*(?:\([^)\n]*\)[^:(\n]*)*): .*|` +
		`(: malformed (?:HTTP|MIME)(?: [a-z]+)+).*`)

// WithoutOutput cuts each line of a text where a check's output begins in a reason of a release up to 0.13.0. Such
// reasons remain in saved state, events and logs, and come from members that have not been upgraded.
func WithoutOutput(text string) string { return withOutput().ReplaceAllString(text, "$1$2") }
