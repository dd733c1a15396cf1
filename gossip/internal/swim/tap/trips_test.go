package tap

import (
	"strings"
	"testing"
	"unicode"
)

func TestEachMemberVotesOnceOnSlowness(t *testing.T) {
	for _, tt := range []struct {
		name    string
		answers string // one letter per answer, oldest first; it names the member, in upper case if late
		live    string
		want    bool
	}{
		{"slow successor", "AbAcAdAeA", "abcdef", false},
		{"one of two peers gives all recent answers", "bAAAAAAAAA", "ab", false},
		{"slow node", "abcdefABACAD", "abcdef", true},
		{"slow node after the cluster shrank", "abcdeAB", "ab", true},
		{"recovered", "ABCDEabc", "abcdef", false},
		{"two of three peers", "cABAB", "abc", false},
		{"only peer", "AAA", "a", false},
		{"alone", "AAA", "", false},
	} {
		var all trips
		for _, r := range tt.answers {
			all.record(answer{strings.ToLower(string(r)), unicode.IsUpper(r)})
		}
		if got := all.mostMembersLate(func(m string) bool { return strings.Contains(tt.live, m) }); got != tt.want {
			t.Errorf("%s: %v, want %v", tt.name, got, tt.want)
		}
	}
}
