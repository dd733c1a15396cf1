package component

import "testing"

func TestDuplicateCodePanics(t *testing.T) {
	defer delete(ProblemTypes, "twice")
	DeclareProblems(map[string]ProblemType{"twice": {Severity: Advice}})
	defer func() {
		if recover() == nil || ProblemTypes["twice"].Severity != Advice {
			t.Error("a second declaration of a code was accepted")
		}
	}()
	DeclareProblems(map[string]ProblemType{"twice": {Severity: Critical}})
}
