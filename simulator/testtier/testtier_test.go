package testtier

import (
	"runtime"
	"testing"
)

// recorder notes how a test would have ended.
type recorder struct {
	testing.TB
	outcome string
}

func (r *recorder) Fatalf(string, ...any) { r.end("failed") }
func (r *recorder) Skipf(string, ...any)  { r.end("skipped") }
func (r *recorder) Skip(...any)           { r.end("skipped") }

func (r *recorder) end(outcome string) {
	r.outcome = outcome
	runtime.Goexit()
}

func helper(t testing.TB) { System(t) }

func TestOutcomes(t *testing.T) {
	if testing.Short() {
		t.Skip("with -short, System skips every test")
	}
	defer func(before func() bool) { selected = before }(selected)
	present := func(t testing.TB) { System(t); Need(t, true, "nothing") }
	missing := func(t testing.TB) { System(t); NeedProgram(t, "no-such-program") }
	for _, tc := range []struct {
		name, skipSystem, ci string
		test                 func(testing.TB)
		want                 string
	}{
		{"system test", "", "true", present, "ran"},
		{"system test in make test", "1", "true", missing, "skipped"},
		{"without -run", "", "true", missing, "skipped"},
		{"missing program", "", "", missing, "skipped"},
		{"missing program in CI", "", "true", missing, "failed"},
		{"Need without System", "", "", func(t testing.TB) { Need(t, true, "root") }, "failed"},
		{"System in a helper", "1", "", helper, "failed"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Setenv("TEST_SKIP_SYSTEM", tc.skipSystem)
			t.Setenv("CI", tc.ci)
			selected = func() bool { return tc.name != "without -run" }
			r := &recorder{TB: t, outcome: "ran"}
			done := make(chan struct{})
			go func() {
				defer close(done)
				tc.test(r)
			}()
			<-done
			if r.outcome != tc.want {
				t.Errorf("the test %s, want %s", r.outcome, tc.want)
			}
		})
	}
}
