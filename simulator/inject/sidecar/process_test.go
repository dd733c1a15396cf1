package sidecar

import "testing"

func TestDead(t *testing.T) {
	for _, c := range []struct {
		stat procStat
		want bool
	}{
		{procStat{state: 'S', threads: 8}, false},
		{procStat{state: 'T', threads: 8}, false},
		{procStat{state: 'Z', threads: 1}, true},
		{procStat{state: 'Z', threads: 0}, true},
		{procStat{state: 'X', threads: 1}, true},
		// The first thread is done, and another one is about to run a new program.
		{procStat{state: 'Z', threads: 2}, false},
	} {
		if got := c.stat.dead(); got != c.want {
			t.Errorf("%+v: dead is %v", c.stat, got)
		}
	}
}

func TestExecIsNotTakenForAnExit(t *testing.T) {
	running, released, zombie := procStat{state: 'R', threads: 1}, procStat{state: 'X'}, procStat{state: 'Z', threads: 1}
	for _, c := range []struct {
		reads []procStat
		dead  bool
	}{
		{[]procStat{released, running}, false},
		{[]procStat{{state: 'Z'}, running}, false},
		{[]procStat{zombie, zombie}, true},
	} {
		next := 0
		stat, err := readAcrossExec(func() (procStat, error) {
			next++
			return c.reads[next-1], nil
		})
		if err != nil || stat.dead() != c.dead {
			t.Errorf("after %+v, dead is %v: %v", c.reads, stat.dead(), err)
		}
	}
}
