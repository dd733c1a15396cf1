package incident

import (
	"strings"
	"testing"
)

func TestIncidentIsConfirmedOnlyByEvidenceAboutEachNamedMember(t *testing.T) {
	for name, c := range map[string]struct {
		from, to, faulty string
		want             bool
	}{
		"two hosts, each tested":             {"a b", "a b c d e f", "ca db ab", true},
		"two hosts, one only from the other": {"a b", "a b c d e f", "ca ea ab ba", false},
		"one host, a peer without a result":  {"a", "b c d", "ba ca", false},
		"one host, a large group":            {"a", "b c d e f g", "ba ca", true},
		"all links of one group":             {"a b c", "a b c", "ab bc", true},
		"large groups without any result":    {"a b c d e f", "g h i j k l", "", false},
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

func TestPairingTestsEachSickHostFromAHealthyOne(t *testing.T) {
	i := Incident{Fault: NoUDP, From: []string{"a", "b"}, To: []string{"a", "b", "c", "d", "e"}}
	var faulty []Result
	for _, test := range i.Pairing(i.From, []string{"c", "a", "d", "b", "e"}, 5) {
		faulty = append(faulty, Result{Test: test, Found: NoUDP})
	}
	if !i.ConfirmedBy(faulty) {
		t.Errorf("these tests cannot confirm the incident: %v", faulty)
	}
}
