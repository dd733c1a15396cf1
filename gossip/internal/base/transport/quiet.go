package transport

import (
	"sync"
	"sync/atomic"
	"time"

	"heartbeat/gossip/internal/base/logline"
)

// quietInterval is the least time between two lines for the same reason.
const quietInterval = time.Second

// quiet counts what it drops and logs at most one line a second for each reason, so that nobody can fill a disk from the network.
type quiet struct {
	log   logline.Logger
	drops *[NumDrops]atomic.Uint64
	mu    sync.Mutex
	last  [NumDrops]time.Time // guarded by mu
	held  [NumDrops]uint64    // guarded by mu: lines suppressed since last
}

// drop counts one event, and logs it unless a line for that reason was written less than quietInterval ago.
func (q *quiet) drop(why Drop, msg string, fields ...logline.Field) {
	q.drops[why].Add(1)
	suppressed, due := q.admit(why)
	if !due {
		return
	}
	head := []logline.Field{logline.F("reason", why)}
	if suppressed > 0 {
		head = append(head, logline.F("suppressed", suppressed))
	}
	q.log.Log(logline.Warn, msg, append(head, fields...)...)
}

func (q *quiet) admit(why Drop) (suppressed uint64, due bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	now := time.Now()
	if !q.last[why].IsZero() && now.Sub(q.last[why]) < quietInterval {
		q.held[why]++
		return 0, false
	}
	suppressed = q.held[why]
	q.last[why], q.held[why] = now, 0
	return suppressed, true
}
