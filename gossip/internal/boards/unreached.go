package boards

import (
	"math/rand/v2"
	"slices"
	"time"
)

// maxFetched is how many fetched changes are passed on. More come from an initial sync, and are news only here.
const maxFetched = 4

// tellUnreached stands in for gossip toward members that UDP does not reach. It sends them each change, and one of them
// the sum in each probe interval. A change that anti-entropy had to fetch has probably missed them too.
func (k *Replicator) tellUnreached(s *look) {
	unreached := k.node.Unreached()
	if len(unreached) == 0 {
		return
	}
	for _, change := range slices.Concat(s.news, s.fetched[:min(len(s.fetched), maxFetched)]) {
		message, err := change.encode()
		if err != nil || !k.pushed.Take(1+len(message)/pushUnit, time.Now()) {
			continue
		}
		for _, m := range unreached {
			if m.Name != change.owner {
				k.node.SendMessage(m, change.message(), nil)
			}
		}
	}
	if k.told.sum.Load() != 0 && s.now.Sub(k.summed) >= k.cfg.ProbeInterval {
		k.summed = s.now
		s.letters = append(s.letters, letter{unreached[rand.N(len(unreached))].Name, k.sumMessage()})
	}
}
