package tasks

import (
	"testing"
	_ "time/tzdata"
)

func TestRunTimes(t *testing.T) {
	for _, c := range []struct {
		a, zoneA, b, zoneB string
		same               bool
	}{
		{"@daily", "UTC", "0 0 * * *", "UTC", true},
		{"0 2 * * mon", "Europe/Berlin", "0 0 2 * * 1", "Europe/Paris", true},
		{"*/5 * * * *", "UTC", "0-59/5 * * * *", "Asia/Kolkata", true},
		{"@hourly", "UTC", "@hourly", "Asia/Kolkata", false},
		{"0 2 * * *", "UTC", "0 2 * * *", "Europe/London", false},
		{"0,20 * * * *", "UTC", "0,30 * * * *", "UTC", false},
		{"* * * * * *", "UTC", "* * * * 1-11 *", "UTC", false},
		{"0 2 29 2 *", "UTC", "0 3 29 2 *", "UTC", false},
	} {
		a, errA := parseSchedule(c.a, c.zoneA)
		b, errB := parseSchedule(c.b, c.zoneB)
		if errA != nil || errB != nil {
			t.Fatal(errA, errB)
		}
		if same := a.runTimes(2027) == b.runTimes(2027); same != c.same {
			t.Errorf("%+v: same is %v", c, same)
		}
	}
}
