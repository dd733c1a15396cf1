package virtual

import (
	"testing"

	"heartbeat/simulator/testtier"
)

// A machine whose agent was just killed refuses connections, which a few lost packets must not hide: else its clients' sessions are released while they are there.
func TestLossReleasesNoSessions(t *testing.T) {
	testtier.System(t)
	n, err := playYAML(t, 1, "version: 1\nname: test\ncluster: {nodes: 6, sessions: {each: 10}}\nnetwork: {loss: 3%, latency: 1ms}\ntimeline:\n"+
		"  - {at: 10s, every: 4m, times: 2, restart: {nodes: all, down: 10s, stagger: 35s}}\n")
	if err != nil || n.released > 0 {
		t.Errorf("%d sessions were released, %v", n.released, err)
	}
}

// Without the grace the sessions are released, which shows that the outage is long enough for a verdict.
func TestShortOutageReleasesNoSessions(t *testing.T) {
	for settings, want := range map[string]int{"{}": 0, "{sessions.grace: 0s}": 50} {
		n, err := playYAML(t, 7001, `version: 1
name: pause-sessions
cluster: {nodes: 5, sessions: {each: 50, ttl: 5m}, settings: `+settings+`}
network: {latency: 1ms, jitter: 500us}
timeline:
  - {at: 10s, for: 10s, pause: {nodes: n5}}
  - {at: 10s, for: 10s, partition: {groups: [[n5]]}}
duration: 1m
`)
		if err != nil || n.released != want {
			t.Errorf("with settings %s, %d sessions were released, want %d: %v", settings, n.released, want, err)
		}
	}
}
