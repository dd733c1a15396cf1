package virtual

import (
	"time"

	"heartbeat/simulator/engine"
)

// joinMeter samples the traffic while the cluster forms. It has no timer, which would change the order of a seed's
// events, and is polled instead.
type joinMeter struct {
	nodes   []*node
	began   time.Time
	until   time.Duration
	samples []engine.Sample
}

// poll takes samples if a new second has begun.
func (m *joinMeter) poll() {
	if time.Since(m.began).Truncate(time.Second) > m.until {
		m.take()
	}
}

func (m *joinMeter) take() {
	now := max(time.Since(m.began), m.until+1) // on an instant network, joining may take no time
	for i, n := range m.nodes {
		load := n.sample()
		if load != (engine.Load{}) {
			m.samples = append(m.samples, engine.Sample{Node: i, From: m.until, To: now, Load: load})
		}
	}
	m.until = now
}
