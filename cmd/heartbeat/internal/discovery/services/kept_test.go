package services

import "testing"

// With an instance, its copy of the drain would count instead.
func TestDrainOfANodeWithoutInstancesIsAClientChange(t *testing.T) {
	if !(Kept{Drain: &Drain{}}).HasClientChanges() {
		t.Error("the drain would be discarded without a report")
	}
}

func TestStoredOutputIsNotGossipedAgain(t *testing.T) {
	for stored, want := range map[string]string{
		"check.sh: exit 1, 3 times: + login: hunter2":             "check.sh: exit 1, 3 times",
		"sh: exit 2 (flapping: 4 passes needed): hunter2":         "sh: exit 2 (flapping: 4 passes needed)",
		"sh: timed out after 5s: hunter2":                         "sh: timed out after 5s",
		"sh: terminated by signal: killed, 3 times: exit 1: hunt": "sh: terminated by signal: killed, 3 times",
		"sh: exit 2 (flapping: 4 passes needed)":                  "sh: exit 2 (flapping: 4 passes needed)",
		"http: 503, 3 times":                                      "http: 503, 3 times",
	} {
		var s Services
		s.Restore(Kept{Services: map[string]KeptService{"web": {Was: standing{Reason: stored}}}})
		if got := s.kept["web"].Was.Reason; got != want {
			t.Errorf("%q became %q, want %q", stored, got, want)
		}
	}
}
