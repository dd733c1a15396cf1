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
		peers   int
		want    bool
	}{
		{"slow successor", "AbAcAdAeA", 9, false},
		{"one of two peers gives all recent answers", "bAAAAAAAAA", 2, false},
		{"slow node", "abcdefABAC", 9, true},
		{"slow node after the cluster shrank", "abcdeAB", 2, true},
		{"recovered", "ABCDEabc", 9, false},
		{"alone", "AAA", 0, false},
	} {
		var all trips
		for _, r := range tt.answers {
			all.record(answer{strings.ToLower(string(r)), unicode.IsUpper(r)})
		}
		if got := all.mostMembersLate(tt.peers); got != tt.want {
			t.Errorf("%s: %v, want %v", tt.name, got, tt.want)
		}
	}
}
