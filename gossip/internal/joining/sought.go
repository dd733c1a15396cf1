package joining

import (
	"maps"
	"slices"
	"sync"
	"time"

	"heartbeat/membership"
)

// A restarted node joins a member that had left only if that member shows that it is back in the same cluster (see
// checkSaved). One that has just restarted too shows that by naming the members that it seeks.

// soughtMembers are the saved members that this node has tried to rejoin through.
type soughtMembers struct {
	mu        sync.Mutex
	all       []uint32
	unsettled map[uint32]bool // the permanent ones that this run has not listed as settled
}

func (s *soughtMembers) set(members []membership.Member, view *membership.View) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all, s.unsettled = nil, map[uint32]bool{}
	for _, m := range members {
		hash := membership.StableHash(m.Name)
		s.all = append(s.all, hash)
		if listed, _ := view.Member(m.Name); !settled(listed) && !m.Ephemeral() {
			s.unsettled[hash] = true
		}
	}
}

// settled reports whether a member runs, or has left by itself since the cluster started. The last host of a shutdown
// may come back after its leave was restored from a saved list, or after an operator has forced it out. Without seeds,
// it then has no other way in.
func settled(m membership.Member) bool {
	restored := m.Incarnation == 0
	return isRunning(m) || (m.State == membership.Left && !m.ForcedOut && !restored)
}

func (s *soughtMembers) noteChange(m membership.Member) {
	if !settled(m) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.unsettled, membership.StableHash(m.Name))
}

// Sought is wire.StateSync.Sought while the node waits for members of its last run. Finding some does not end that,
// or the groups that stopped and started together would stay apart. After a stop that has outlasted the records of the
// others, the node seeks them for as long as it would retry a failed member.
func (j *Joiner) Sought() []uint32 {
	waits := j.detector.Held() == 1 || len(j.Absent()) > 0
	j.sought.mu.Lock()
	defer j.sought.mu.Unlock()
	switch {
	case waits:
		return j.sought.all
	case time.Since(j.detector.Started()) < j.cfg.ForgetFailed:
		return slices.Sorted(maps.Keys(j.sought.unsettled))
	}
	return nil
}
