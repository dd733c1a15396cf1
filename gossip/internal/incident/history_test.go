package incident

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// Each word of a timeline is the incidents of ten seconds: cuts such as "ab|c", failures such as "ab", "?" or "-".
func TestHistory(t *testing.T) {
	quiet := strings.Repeat(" -", 14)
	for timeline, want := range map[string]string{
		"a|b a|b - -":                 "started 1 a|b, ended 1 a|b 20s",
		"a ab b - -":                  "started 1 a, changed 1 ab, changed 1 b, ended 1 ab 30s",
		"? a|b ? - -":                 "started 1 ?, changed 1 a|b, ended 1 a|b 30s",
		"a|b a|b,c|d c|d c|d":         "started 1 a|b, started a c|d, ended 1 a|b 20s",
		"a|b - - a|b - - a|b" + quiet: "started 1 a|b, ended 1 a|b 10s, resumed 1 a|b, ended 1 a|b 1m10s",
		"a|b" + quiet + " a|b":        "started 1 a|b, ended 1 a|b 10s, started 46 a|b",
	} {
		var h History
		var got []string
		for step, word := range strings.Fields(timeline) {
			now := time.Unix(int64(10*step), 0)
			var present []Brief
			for text := range strings.SplitSeq(word, ",") {
				from, to, isCut := strings.Cut(text, "|")
				i := Incident{Kind: Broken, Message: text, Since: now, From: strings.Split(from, ""), To: strings.Split(to, "")}
				switch {
				case text == "-":
					continue
				case text == "?":
					i.Kind, i.From = Unknown, nil
				case !isCut:
					i.Kind, i.Lost = Failed, i.From
				}
				present = append(present, i.Brief())
			}
			for _, c := range h.Update(present, now, now) {
				line := c.State + " " + c.ID + " " + c.Message
				if c.State == Ended {
					line += fmt.Sprint(" ", c.Until.Sub(c.Since))
				}
				got = append(got, line)
			}
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("%s:\ngot  %s\nwant %s", timeline, strings.Join(got, ", "), want)
		}
	}
}
