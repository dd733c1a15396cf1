package bundle

import (
	"strings"
	"testing"
)

// Releases up to 0.13.0 put a check's output into reasons, which reach events, logs and the other members.
func TestBundleHasNoOutputOfACheck(t *testing.T) {
	for _, own := range []string{
		"c.sh: exit 1",
		"c.sh: exit 2, 3 times (flapping: 4 passes needed)",
		"c.sh: timed out after 2s, 3 times",
		"c.sh: terminated by signal: killed",
		"http: malformed MIME header line",
	} {
		for _, part := range [][2]string{
			{"events.jsonl", `{"service":{"reason":"REASON"},"reason":"db on n1 is failing: REASON"}`},
			{"status.json", `{"message":"check db is failing on n1: REASON"}`},
			{"journalctl.jsonl", `{"event":"service","message":"REASON"}`},
			{"journalctl.jsonl", "12:00:00 WRN REASON event=service\n12:00:01 WRN removed reason=\"REASON\"\n"},
		} {
			text := strings.ReplaceAll(part[1], "REASON", own+": + P=hush: hush")
			got := string(secrets{}.scrubber().file(part[0], []byte(text)))
			if strings.Contains(got, "hush") || strings.Count(got, own) != strings.Count(text, own) {
				t.Errorf("%s: %s became %s", part[0], text, got)
			}
		}
	}
	const plain = "c.sh: exit 1, 3 times\nnext: line\n"
	if got := (secrets{}).scrubber().text(plain); got != plain {
		t.Errorf("%q became %q", plain, got)
	}
}
