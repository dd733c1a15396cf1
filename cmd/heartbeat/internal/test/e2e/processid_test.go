//go:build unix

package e2e

import (
	"bytes"
	"os"
	"runtime"
	"strconv"
	"testing"
)

// processID names one process on Linux. A PID alone does not: threads share the 32,768 numbers, and the tests use them
// up within minutes.
type processID struct{ pid, started string }

// identify returns the process that has the PID now. Its start time is empty if there is none.
func identify(pid string) processID {
	const startTime = 19 // field 22 in proc_pid_stat(5), counted from the state
	stat, _ := os.ReadFile("/proc/" + pid + "/stat")
	fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
	if len(fields) <= startTime {
		return processID{pid: pid}
	}
	return processID{pid, string(fields[startTime])}
}

func (p processID) exists() bool { return p.started != "" && identify(p.pid) == p }

func TestReusedPIDIsAnotherProcess(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs /proc")
	}
	self := identify(strconv.Itoa(os.Getpid()))
	former := processID{self.pid, "1"}
	if !self.exists() || former.exists() {
		t.Errorf("%v exists: %v; %v exists: %v", self, self.exists(), former, former.exists())
	}
}
