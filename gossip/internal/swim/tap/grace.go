package tap

import (
	"math"
	"net"
	"time"
)

// A slow process answers every probe too late, so it would be accused and refute every few seconds, and each round
// costs gossip on every node. Its kernel still accepts connections at once. So when a member or this node is known to
// be slow, a probe whose TCP connection was accepted waits longer for the reply. A silent or refusing host gets no
// grace.

// slowMemory is for how many probe intervals a refutation marks a member as possibly slow.
const slowMemory = 300

// Grace returns how much longer a probe of the member waits once its host has accepted the connection.
//
// The member's share is at most two fifths of memberlist's suspicion timeout, so a process that hangs soon after a
// refutation is still declared failed within 1.5 times memberlist's time.
func (t *Tap) Grace(member string) (grace time.Duration) {
	if !t.cfg.Verdicts || member == "" {
		return 0
	}
	if t.cfg.PeerTable.RefutedWithin(member, slowMemory*t.cfg.ProbeInterval) {
		grace = time.Duration(float64(t.cfg.SuspicionTimeout*2/5) * math.Log10(float64(max(t.cfg.PeerTable.Held(), 1))))
	}
	if t.cfg.Health.State().ReadsLate {
		grace += lostAfter * t.cfg.ProbeInterval
	}
	if t.node.NeedsTCP(member) { // one lost SYN would cause an accusation
		grace = max(grace, t.cfg.ProbeTimeout)
	}
	return grace
}

// Slow reports whether this node reads late: the answers of most members are late, and others have accused it. Their
// grace can spare it every accusation, so a lasting delay that would otherwise have caused one counts too.
func (t *Tap) Slow() bool {
	state := t.cfg.Health.State()
	if !state.ReadsLate {
		return false
	}
	accused := t.cfg.PeerTable.RefutedWithin(t.cfg.Name, 2*slowMemory*t.cfg.ProbeInterval)
	return accused || state.Lasting
}

// DialProbe opens the connection of a probe. With a grace, the connection is all that prevents an accusation, and the
// kernel would repeat a lost SYN too late. So the first attempt gets a third of the time, and a second one the rest.
func (t *Tap) DialProbe(dial func(time.Duration) (net.Conn, error), grace, timeout time.Duration) (net.Conn, error) {
	if grace == 0 {
		return dial(timeout)
	}
	began := time.Now()
	conn, err := dial(timeout / 3)
	if netErr, ok := err.(net.Error); ok && netErr.Timeout() {
		return dial(max(timeout-time.Since(began), time.Nanosecond))
	}
	return conn, err
}

// SetDeadline adds the grace. memberlist accuses nobody until its TCP ping has ended.
func (c *answering) SetDeadline(at time.Time) error {
	if !at.IsZero() {
		at = at.Add(c.grace)
	}
	return c.Conn.SetDeadline(at)
}
