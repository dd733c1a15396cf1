package search

import (
	"path/filepath"
	"strings"
	"testing"

	"heartbeat/simulator"
	"heartbeat/simulator/testtier"
)

func TestDrawsAreValidScenarios(t *testing.T) {
	for number := range uint64(300) {
		s := Draw([]Class{General, FrozenHost, ShortOutage, Long, Mixed, All}[number%6], number)
		if _, err := simulator.Parse(s.Name, []byte(s.YAML)); err != nil {
			t.Fatalf("%v\n%s", err, s.YAML)
		}
	}
}

func TestFixedDrawsAreNoLoss(t *testing.T) {
	testtier.System(t)
	for _, number := range []uint64{1003, 1018, 1020, 1025, 1028} {
		o, err := Try(t.Context(), Draw(General, number), simulator.Options{T: t})
		if err != nil || o.Lost() || o.Heartbeat.Median() == 0 {
			t.Errorf("%v, error: %v\nrepeat with: make search FLAGS='-first %d -count 1'", o, err, number)
		}
	}
}

// Settings that only heartbeat reads plant a loss of each kind.
func TestLossesAreConfirmedAndSaved(t *testing.T) {
	testtier.System(t)
	s := Situation{Name: "planted", Class: FrozenHost, Arm: "heartbeat", YAML: `version: 1
name: planted
cluster: {nodes: 3, settings: {verdict.restart: 30s, verdict.silence: 1ms, suspicion.mult: 10}}
duration: 55s
timeline:
  - {at: 1s, for: 7s, pause: {node: n2, machine: true}}
  - {at: 20s, kill: {node: n3}}
`}
	o, err := Try(t.Context(), s, simulator.Options{T: t})
	if err != nil || !o.Slower || !o.LessAccurate {
		t.Fatalf("%v, error: %v", o, err)
	}
	// The crash alone is slower, so the pause can go.
	o.LessAccurate = false
	if o, err = Shrink(t.Context(), o, simulator.Options{T: t}); err != nil || strings.Contains(o.YAML, "pause") || !o.Slower {
		t.Fatalf("%v, error: %v\n%s", o, err, o.YAML)
	}
	dir := t.TempDir()
	if err := o.Save(dir); err != nil {
		t.Fatal(err)
	}
	if _, err := simulator.Load(filepath.Join(dir, "planted.yaml"), nil); err != nil {
		t.Error(err)
	}
}
