package joining

import (
	"context"
	"slices"
	"time"

	"heartbeat/gossip/internal/base/pack"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// A state exchange merges two clusters if both sides have several live members and none in common. Nodes that start
// together form such groups for a moment too. So a member of each side confirms that it had a peer well before it met
// the other side, and the second one announces the merge. An operator's join needs no confirmation.

const (
	// establishedProbes is how many probe intervals a group must have existed to count as a cluster.
	establishedProbes = 3
	// gossipProbes is how long the members of both sides get to learn of each other.
	gossipProbes  = 2
	maxConfirming = 4
)

// claim is a merge that waits for confirmation.
type claim struct {
	By        string `codec:"b"`
	Other     string `codec:"o"` // a member of the side that the receiver is not on
	Size      uint32 `codec:"n"` // of the side that By met
	Confirmed bool   `codec:"c,omitempty"`
}

// meeting is the first group that a lone node has met. It may meet a second one before the first is in its view.
type meeting struct {
	names []string
	at    time.Time
}

// Met takes the other live members of a peer, before a state exchange with it is merged. byOperator marks an exchange
// that a member of a cluster was told to make. hasFormer reports whether a group has a member of this node's last run.
func (w *Watcher) Met(theirs []string, byOperator bool, hasFormer func(names []string) bool) {
	view := w.host.View()
	known := func(name string) bool { _, ok := view.Member(name); return ok }
	if len(theirs) < 2 || slices.ContainsFunc(theirs, known) {
		return
	}
	var ours []string
	for m := range view.All() {
		if !m.Local && (m.State == membership.Alive || m.State == membership.Suspect) {
			ours = append(ours, m.Name)
		}
	}
	w.mu.Lock()
	if ours == nil && time.Since(w.met.at) < w.cfg.ProbeInterval {
		ours = w.met.names
	} else if ours == nil {
		w.met = meeting{theirs, time.Now()}
	}
	w.mu.Unlock()
	if ours == nil || slices.ContainsFunc(theirs, func(name string) bool { return slices.Contains(ours, name) }) {
		return
	}
	// After a restart of all agents on busy hosts, groups of the former members take long to find each other.
	if hasFormer(ours) && hasFormer(theirs) {
		return
	}
	self, size := w.host.Name(), uint32(len(theirs))
	w.start(func(ctx context.Context) {
		if byOperator {
			w.detector.AnnounceMerge(wire.Merged{Sought: ours[0], Found: theirs[0], Size: size, By: self, Via: wire.ViaCommand})
		} else if wait.For(ctx, gossipProbes*w.cfg.ProbeInterval) {
			w.sendClaim(ours[0], claim{By: self, Other: theirs[0], Size: size})
		}
	})
}

// start bounds the goroutines that messages and exchanges cause.
func (w *Watcher) start(f func(context.Context)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.confirming < maxConfirming && w.host.Go(func(ctx context.Context) {
		f(ctx)
		w.mu.Lock()
		defer w.mu.Unlock()
		w.confirming--
	}) {
		w.confirming++
	}
}

func (w *Watcher) confirm(ctx context.Context, c claim) {
	other, known := w.host.View().Member(c.Other)
	for try := 0; !known; try++ { // in a large cluster, anti-entropy may have to bring it
		if try == 10 || !wait.For(ctx, w.cfg.ProbeInterval) {
			return
		}
		other, known = w.host.View().Member(c.Other)
	}
	established := false
	for m := range w.host.View().All() {
		established = established || !m.Local && other.FirstSeen.Sub(m.FirstSeen) >= establishedProbes*w.cfg.ProbeInterval
	}
	self := w.host.Name()
	switch {
	case !established, time.Since(other.FirstSeen) > 30*w.cfg.ProbeInterval: // or the two sides of a partition
	case c.Confirmed, !w.host.Understands(other.Addr): // plain memberlist cannot confirm
		w.detector.AnnounceMerge(wire.Merged{Sought: c.Other, Found: self, Size: c.Size, By: c.By, Via: wire.ViaSeed})
	default:
		w.sendClaim(c.Other, claim{By: c.By, Other: self, Size: c.Size, Confirmed: true})
	}
}

// sendClaim tries every path, because a claim is sent only once.
func (w *Watcher) sendClaim(to string, c claim) {
	w.host.Overdue(to)
	w.host.Send(to, topic, pack.Encode(message{Merge: &c}))
}

// savedMerge is a wire.Merged in a checkpoint, with the time of its arrival.
type savedMerge struct {
	At     time.Time `json:"at"`
	ID     uint64    `json:"id,string"`
	Sought string    `json:"sought"`
	Found  string    `json:"found"`
	Size   uint32    `json:"size"`
	By     string    `json:"by"`
	Via    string    `json:"via,omitempty"`
}

// mergeToSave returns nil unless status shows a merge.
func (j *Joiner) mergeToSave() *savedMerge {
	m, _, at := j.detector.LastMerge()
	if time.Since(at) >= mergeShown {
		return nil
	}
	return &savedMerge{At: at.UTC(), ID: m.ID, Sought: m.Sought, Found: m.Found, Size: m.Size, By: m.By, Via: m.Via}
}

// restoreMerge ignores a time in the future, which would hide further merges until the clock has caught up.
func (j *Joiner) restoreMerge(m *savedMerge) {
	if m == nil || m.At.After(time.Now()) {
		return
	}
	j.detector.RestoreMerge(wire.Merged{ID: m.ID, Sought: m.Sought, Found: m.Found, Size: m.Size, By: m.By, Via: m.Via}, m.At)
}
