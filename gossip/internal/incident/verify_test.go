package incident

import (
	"slices"
	"strings"
	"testing"
)

func TestIncidentIsConfirmedOnlyByEvidenceAboutEachNamedMember(t *testing.T) {
	for name, c := range map[string]struct {
		from, to, faulty string
		want             bool
	}{
		"two hosts, each tested":            {"a b", "a b c d e f", "ca db", true},
		"two hosts, one without a result":   {"a b", "a b c d e f", "ca ea", false},
		"one host, a peer without a result": {"a", "b c d", "ba ca", false},
		"one host, a large group":           {"a", "b c d e f g", "ba ca", true},
		"large groups without any result":   {"a b c d e f", "g h i j k l", "", false},
	} {
		var faulty []Result
		for ends := range strings.FieldsSeq(c.faulty) {
			faulty = append(faulty, Result{Test: Test{From: ends[:1], To: ends[1:]}, Found: NoUDP})
		}
		i := Incident{Fault: NoUDP, From: strings.Fields(c.from), To: strings.Fields(c.to)}
		if got := i.ConfirmedBy(faulty); got != c.want {
			t.Errorf("%s: confirmed is %v, want %v", name, got, c.want)
		}
	}
}

func TestPairingTestsEachSickHostWithAHealthyOne(t *testing.T) {
	all := strings.Fields("a b c d e f g h")
	for _, fault := range []Fault{NoUDP, NoTCP} {
		for size := 2; size < len(all)-1; size++ {
			sick := all[:size]
			for _, groups := range [][2][]string{{sick, all}, {all, sick}} {
				tests := Incident{Fault: fault}.Pairing(groups[0], groups[1], len(all))
				for _, host := range sick {
					withHealthy := func(t Test) bool {
						return (t.From == host && !has(sick, t.To)) || (t.To == host && !has(sick, t.From))
					}
					if !slices.ContainsFunc(tests, withHealthy) {
						t.Errorf("from %v to %v, no test would see the repair of %s: %v", groups[0], groups[1], host, tests)
					}
				}
			}
		}
	}
}
