package sidecar

import (
	"errors"
	"syscall"
	"testing"
	"time"
)

// signalled are processes that note when they were last sent a signal.
type signalled struct {
	*fakeProcesses
	at time.Time
}

func (s *signalled) Signal(p process, sig syscall.Signal) error {
	s.at = time.Now()
	return s.fakeProcesses.Signal(p, sig)
}

// An agent that was frozen for long has much to do at once when it goes on, and
// none of that may look as if it was done while it was frozen.
func TestThawTellsTheMomentBefore(t *testing.T) {
	procs := &signalled{fakeProcesses: &fakeProcesses{}}
	s := newSupervisor(t.Context(), procs)
	p := procs.appear(42, 1)
	if gate, err := s.knock(t.Context(), p); err != nil || !gate.Go {
		t.Fatalf("%+v %v", gate, err)
	}
	procs.change(p, func(f *fakeProcess) { f.command, f.stopped = "agent", true })
	at, err := s.thaw(t.Context())
	if err != nil || at.IsZero() || at.After(procs.at) {
		t.Errorf("thawed at %v, %v after the signal (%v)", at, at.Sub(procs.at), err)
	}
}

// An agent that was reported as held had ended for the engine, whose next start was then refused.
func TestAgentRunsUntilItIsGone(t *testing.T) {
	procs := &fakeProcesses{}
	s := newSupervisor(t.Context(), procs)
	p := procs.appear(42, 1)
	if gate, err := s.knock(t.Context(), p); err != nil || !gate.Go {
		t.Fatalf("%+v %v", gate, err)
	}
	for _, step := range []struct {
		name    string
		process fakeProcess
		want    string
	}{
		{"at the gate", fakeProcess{command: "gate"}, Held},
		{"during exec", fakeProcess{}, Held},
		{"after exec", fakeProcess{command: "agent"}, Running},
		{"during the exit", fakeProcess{}, Running},
		{"after the exit", fakeProcess{gone: true}, Stopped},
	} {
		procs.change(p, func(f *fakeProcess) { *f = step.process })
		if agent, _, err := s.look(); err != nil || agent.State != step.want {
			t.Errorf("%s, the agent is %s, want %s: %v", step.name, agent.State, step.want, err)
		}
	}
}

var errUnreadable = errors.New("the command line cannot be read")

// unreadable has processes whose command line cannot be read once they have passed the gate.
type unreadable struct {
	*fakeProcesses
	passed func() bool
}

func (u *unreadable) Command(p process) (string, error) {
	if u.passed() {
		return "", errUnreadable
	}
	return u.fakeProcesses.Command(p)
}

func TestStartFailsIfItCannotSeeTheAgent(t *testing.T) {
	procs := &unreadable{fakeProcesses: &fakeProcesses{}}
	s := newSupervisor(t.Context(), procs)
	procs.passed = func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.passed
	}
	s.hold = true
	go s.knock(t.Context(), procs.appear(42, 1))
	if _, err := s.start(t.Context(), nil); !errors.Is(err, errUnreadable) {
		t.Errorf("the error is %v", err)
	}
}
