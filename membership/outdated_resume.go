package membership

import "time"

// A pause of over 10 s restarts the node's timeouts of rules 9 and 10, and so does a forward step of its clock. For
// 15 s, the owner then forwards none of the alive messages that it had queued, and marks its state as stale.

// Resumed reports that this process was paused until At. Pass it to [Core.Step] with an earlier time than that, or the
// timers that expired during the pause fire first.
type Resumed struct{ At time.Time }

// A paused node could neither probe its suspects nor read their refutations. So the waits after which they fail by time
// alone begin again, and earlier probes no longer confirm a report (rules 9 and 10).
func (in Resumed) input(c *Core) {
	c.now = max(c.now, in.At.Sub(c.epoch))
	for _, r := range c.table.rows {
		if r.fact.state != Suspect {
			continue
		}
		if r.missedAt != 0 {
			r.missedAt = c.now
		}
		if r.phase == phaseHeldBack {
			r.hold.since = c.now
		}
		r.suspicion.own.outdate()
		c.touch(r)
	}
}
