package scenario

import (
	"slices"
	"time"

	"heartbeat/gossip/usertext"
	"heartbeat/gossip/usertext/words"
)

const (
	// maxSessions bounds the sessions of all nodes together: each takes about 2 kB, with its copies at other nodes.
	maxSessions = 100_000
	// minSessionTTL is the shortest that nodes take.
	minSessionTTL = time.Second
	// minBeat keeps a mistyped beat from taking all of a run's time.
	minBeat = 100 * time.Millisecond
)

func (v *validator) sessions() {
	given := func(key string) bool {
		_, given := v.pos[join("cluster.sessions", key)]
		return given
	}
	s := &v.s.Cluster.Sessions
	if s.Each == 0 && !given("each") {
		for _, key := range []string{"beat", "ttl"} {
			if given(key) && !v.touches("cluster.sessions") { // by an override
				v.report(join("cluster.sessions", key), "has no effect without cluster.sessions.each")
			}
		}
		return
	}
	if most := maxSessions / v.n; s.Each < 1 || s.Each > most {
		v.report("cluster.sessions.each", "is %d: must be 1 to %d with %d nodes", s.Each, most, v.n)
	} else if most, err := usertext.Int(v.s.Cluster.Settings["sessions.max"]); err == nil && s.Each > most {
		v.report("cluster.sessions.each", "is %d: the setting sessions.max allows %d", s.Each, most)
	}
	if given("ttl") && s.TTL < minSessionTTL {
		v.report("cluster.sessions.ttl", "is %s: must be at least %s", words.Duration(s.TTL), words.Duration(minSessionTTL))
		return
	}
	switch all := s.resolved(); {
	case given("beat") && s.Beat < minBeat:
		v.report("cluster.sessions.beat", "is %s: must be at least %s", words.Duration(s.Beat), words.Duration(minBeat))
	case all.Beat >= all.TTL:
		v.report("cluster.sessions.beat", "is %s: sessions expire after %s without a keepalive, so send several in that time", words.Duration(all.Beat), words.Duration(all.TTL))
	}
}

func (v *validator) released(path string, r *Released) {
	v.positive(join(path, "within"), r.Within)
	if r.Wrong != nil {
		v.atLeast0(join(path, "wrong"), *r.Wrong)
	}
	switch {
	case v.touches("cluster.sessions"):
	case v.s.Cluster.Sessions.Each == 0:
		v.report(path, "the scenario has no sessions: define them in cluster.sessions")
	case !slices.ContainsFunc(v.s.Timeline, func(st Step) bool { return st.Kill != nil && st.Kill.Machine }):
		v.report(path, "can never hold: no host fails; add a step such as kill: {node: n1, machine: true}")
	}
}
