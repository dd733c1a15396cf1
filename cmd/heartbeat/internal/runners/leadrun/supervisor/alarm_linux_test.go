package supervisor

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"heartbeat/gossip"
)

const alarmEnv = "TEST_ALARM"

// TestAlarmWakesAStoppedProcess has a process that is stopped before its alarm rings.
func TestAlarmWakesAStoppedProcess(t *testing.T) {
	if os.Getenv(alarmEnv) != "" {
		a, err := NewAlarm()
		if err != nil {
			t.Fatal(err)
		}
		at := gossip.Clock() + 500*time.Millisecond
		if err := a.Set(at); err != nil {
			t.Fatal(err)
		}
		fmt.Println("set")
		for gossip.Clock() < at {
			<-a.C
		}
		if late := gossip.Clock() - at; late > 5*time.Second {
			t.Errorf("woken %v late", late)
		}
		return
	}
	child := exec.Command(os.Args[0], "-test.run", "^"+t.Name()+"$")
	child.Env = append(os.Environ(), alarmEnv+"=1")
	out, err := child.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := out.Read(make([]byte, 4)); err != nil {
		t.Fatal(err)
	}
	if err := child.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	giveUp := time.AfterFunc(20*time.Second, func() { _ = child.Process.Kill() })
	defer giveUp.Stop()
	if err := child.Wait(); err != nil {
		t.Errorf("the stopped process ended with %v", err)
	}
}
