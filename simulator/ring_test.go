//go:build system

package simulator

import (
	"testing"

	"heartbeat/simulator/testtier"
)

// A crash is noticed within two probe intervals and verdict.restart, for somebody probes each member at known times. By random probes alone one in
// fifteen crashes would wait longer for the first ping.
func TestCrashesAreProbedSoon(t *testing.T) {
	testtier.System(t)
	e := parse(t, `
version: 1
name: probed-soon
cluster: {nodes: 20}
network: {latency: 2ms, jitter: 1ms, loss: 1%}
seeds: 1-30
duration: 45s
timeline:
  - {at: 10s, every: 6s, times: 5, kill: {nodes: one}}
`)
	res, err := Run(t.Context(), e, childOptions(t))
	if err != nil {
		t.Fatal(err)
	}
	crashes, late := 0, 0
	for _, run := range res.Runs {
		for _, crash := range run.Crashes {
			if crashes++; !(crash.First <= 2.8) {
				late++
			}
		}
	}
	t.Logf("%d of %d crashes are noticed after more than 2.8 s; %v of CPU", late, crashes, res.CPU)
	if crashes != 150 || late > crashes/50 {
		t.Errorf("%d of %d crashes are noticed after more than 2.8 s", late, crashes)
	}
}
