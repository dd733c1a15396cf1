package virtual

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"heartbeat/simulator/engine"
	"heartbeat/simulator/engine/virtual/bubble"
	"heartbeat/simulator/scenario"
)

// Name is what results call the engine of this package.
const Name = "virtual"

// Engine plays scenarios in virtual time, one after another in a process.
type Engine struct {
	// T is the test that this runs in, if any. Package testing allows no bubble of
	// virtual time inside another test's without it.
	T *testing.T
	// Window, when not nil, lets people look at the one seed, which goes on after its
	// end, until the context ends.
	Window *Window
	// Formation, if set, is called inside the bubble. It must not draw random numbers, as a map does.
	Formation engine.FormationObserver
}

var _ engine.Engine = (*Engine)(nil)

// Name implements engine.Engine.
func (*Engine) Name() string { return Name }

// RealTime implements engine.Engine: who looks through a window does so by a clock.
func (e *Engine) RealTime() bool { return e.Window != nil }

// Check implements engine.Engine.
func (e *Engine) Check(sc *scenario.Scenario) error {
	if e.Window != nil && sc.Cluster.HasLibrary() {
		return errors.New("memberlist alone has no API to watch: use --set detector=memberlist")
	}
	for _, expected := range sc.Expect {
		if expected.Growth != nil {
			return fmt.Errorf("the scenario %s has a growth expectation, which requires real processes: run it with another --engine", sc.Name)
		}
	}
	return nil
}

// Play implements engine.Engine. The context, the recorder and passed belong to the
// world outside of the bubble.
func (e *Engine) Play(ctx context.Context, sc *scenario.Scenario, seed uint64, rec engine.Recorder, passed func(time.Duration)) (engine.Measures, error) {
	s, err := newSetup(sc, seed)
	if err != nil {
		return engine.Measures{}, err
	}
	s.formation = e.Formation
	if e.Window != nil {
		defer e.Window.EndWith(ctx)()
	}
	cpu := engine.CPUTime()
	err = bubble.Run(e.T, func(inner context.Context) error {
		inner, cancel := context.WithCancel(inner)
		defer cancel()
		return s.play(inner, milestones{rec, func(at time.Duration) {
			// To wait for the outer context in here would stop virtual time, so it is
			// asked once a virtual second.
			if ctx.Err() != nil {
				cancel()
			} else if passed != nil {
				passed(at)
			}
		}}, e.Window)
	})
	return engine.Measures{CPU: engine.CPUTime() - cpu}, err
}

// milestones is a recorder beside which somebody else hears how far the run is.
type milestones struct {
	engine.Recorder
	passed func(time.Duration)
}

// Linked implements engine.LinkRecorder.
func (m milestones) Linked(at time.Duration, observer int, peer string, fields map[string]string) {
	if rec, ok := m.Recorder.(engine.LinkRecorder); ok {
		rec.Linked(at, observer, peer, fields)
	}
}

// Reached implements engine.SignalRecorder.
func (m milestones) Reached(at time.Duration, observer int, subject string, unreachable bool) {
	if rec, ok := m.Recorder.(engine.SignalRecorder); ok {
		rec.Reached(at, observer, subject, unreachable)
	}
}

// SentByType implements engine.SignalRecorder.
func (m milestones) SentByType(bytes map[string]uint64) {
	if rec, ok := m.Recorder.(engine.SignalRecorder); ok {
		rec.SentByType(bytes)
	}
}

// Passed implements engine.Recorder.
func (m milestones) Passed(at time.Duration) {
	m.Recorder.Passed(at)
	m.passed(at)
}
