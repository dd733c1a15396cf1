package joining

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestTransitionsAreThoseOfThePackageComment(t *testing.T) {
	source, err := os.ReadFile("phase.go")
	if err != nil {
		t.Fatal(err)
	}
	rows := regexp.MustCompile(`(?m)^//\t(\w.*)`).FindAllStringSubmatch(string(source), -1)
	if len(rows) != len(transitions) {
		t.Fatalf("the comment has %d phases, want %d", len(rows), len(transitions))
	}
	for _, row := range rows {
		cells := append(strings.Fields(row[1]), "-") // for attempted
		for e := range attempted + 1 {
			p := progress{phase: Phase(cells[0])}
			p.step(e, nil)
			if want := strings.Replace(cells[1+e], "-", cells[0], 1); string(p.phase) != want {
				t.Errorf("event %d leads from %s to %s, want %s", e, cells[0], p.phase, want)
			}
		}
	}
}

func TestWhoServes(t *testing.T) {
	for _, c := range []struct {
		phase               Phase
		wait                SeedWait
		hasPeer, late, want bool
	}{
		{phase: Seeking, late: true},
		{phase: Seeking, wait: WaitLimited},
		{phase: Seeking, wait: WaitLimited, late: true, want: true},
		{phase: Found, hasPeer: true},
		{phase: Confirming, hasPeer: true},
		{phase: Confirming, wait: WaitEnded, want: true},
		{phase: Member},
		{phase: Member, hasPeer: true, want: true},
		{phase: Refused, wait: WaitEnded, hasPeer: true, late: true},
	} {
		if got := (progress{phase: c.phase, wait: c.wait}).state(c.hasPeer, c.late); got.Serves != c.want {
			t.Errorf("%+v: the state is %+v", c, got)
		}
	}
}

func TestOnlyAnAdmissionEndsARefusal(t *testing.T) {
	for e := range attempted + 1 {
		p := progress{phase: Refused, reason: ErrNotAdmitted}
		if e != rejected {
			p.step(e, nil)
		}
		if (p.reason == nil) != (e == admitted) {
			t.Errorf("after event %d, the reason is %v", e, p.reason)
		}
	}
}
