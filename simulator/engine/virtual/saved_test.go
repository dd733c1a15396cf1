package virtual

import (
	"testing"
	"time"
)

func TestMostNodesSufficeAfterAFullStop(t *testing.T) {
	const text = `version: 1
name: full-stop
cluster: {nodes: 5, warmup: 40s}
duration: 2m
timeline:
  - {at: 1s, restart: {nodes: n1..n4, graceful: true, down: 10s}}
  - {at: 1s, leave: {nodes: n5}}
`
	runLinkScenario(t, text, 5, 1, func(r linkRun) {
		time.Sleep(time.Minute)
		for i, n := range r.nodes[:4] {
			if n.current().AwaitsReadmission() {
				t.Errorf("n%d still awaits its readmission", i+1)
			}
		}
	})
}
