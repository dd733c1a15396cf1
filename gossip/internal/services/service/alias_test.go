package service

import (
	"strings"
	"testing"
)

func TestIDWithASlashTravelsWithAnAlias(t *testing.T) {
	aliases := map[string]bool{}
	for _, id := range []string{"a/b:c", "a:b/c", strings.Repeat("a/", 64), strings.Repeat("a/", 63) + "b/"} {
		b := Body{Name: "web", ID: id, State: Passing, CheckType: "ttl"}
		alias := b.definition().ID
		if !isWord(alias, maxID, "-_.:") || aliases[alias] { // the rule of 0.3.0
			t.Errorf("%s has the alias %s", id, alias)
		}
		aliases[alias] = true
		packed, _ := packDefinitions([]Body{b})
		for _, entry := range [][]byte{encodeSingle(b), encodePage([]Body{b}, packed)} {
			if got, err := DecodeEntry(entry); err != nil || len(got) != 1 || got[0].ID != id || got[0].CheckType != "ttl" {
				t.Errorf("%s: got %+v, %v", id, got, err)
			}
		}
	}
}
