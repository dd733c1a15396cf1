package agent

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip"
	"heartbeat/membership"
)

const snapshotName = "members.snapshot"

// keeper loads and saves the snapshot of members. Its methods are called by one
// goroutine at a time.
type keeper struct {
	stateFile
	cluster string
	owner   storeHeader // of the snapshot that load found, if any

	// earlier are the members of the last run, as of asOf. They stay in the file until this run has accounted for
	// them: an agent that is killed while it is still alone must not have forgotten its cluster.
	earlier []knownMember
	asOf    time.Time
	last    snapshot // as of its last change
	stable  []uint32 // the stable view: that of the last run after load, and the current one for save

	departures map[string]uint32  // likewise
	joins      gossip.JoinHistory // likewise

	seeds      []string // sorted; those of the start for load, and the current ones for save
	stopped    bool     // this run leaves only because the agent is stopped
	seedsFirst bool     // the last run did so, and its members are used if the seeds do not answer
	member     bool     // the node has been in a cluster, and has not ended its membership
	ended      bool     // see snapshot.Ended

	// returning is not nil from a leave until the readmission, which may take several runs.
	returning *returning
	stayers   *stayers
}

// stayers are the members just before this node left. Later leaves are saved separately, or agents that stop together
// would each record the others as gone, and then neither look for them nor wait for them.
type stayers struct {
	view   *membership.View
	stable []uint32
}

// addLatecomers lists the members that have run during the leave as alive. They may have heard of it, and would then
// be a majority without this node.
func (st *stayers) addLatecomers(s *snapshot, now *membership.View) {
	for m := range now.All() {
		before, _ := st.view.Member(m.Name)
		leftAgain := m.State == membership.Left && !m.ForcedOut && m.Since.After(st.view.At())
		hasRun := isRunning(m) || leftAgain
		if m.Local || isRunning(before) || !hasRun || !m.Addr.IsValid() {
			continue
		}
		same := func(known knownMember) bool { return known.Name == m.Name }
		s.Members, s.Departed = slices.DeleteFunc(s.Members, same), slices.DeleteFunc(s.Departed, same)
		s.add(knownMember{Name: m.Name, Addr: m.Addr, State: membership.Alive.String(), Ephemeral: m.Ephemeral()})
	}
}

func isRunning(m membership.Member) bool {
	return m.State == membership.Alive || m.State == membership.Suspect
}

func newKeeper(file stateFile, cluster string) *keeper {
	file.name, file.content = snapshotName, "the known members"
	file.ofLastRun, file.without = "the members of the last run", "this start relies on the seeds alone"
	return &keeper{stateFile: file, cluster: cluster}
}

// load reads the snapshot of the last run and returns its members, also if they are not used to rejoin. The file is
// written only on a change, so lastRun says until when it was current.
func (k *keeper) load(self string, rejoin config.Rejoin, lastRun time.Time) (members []membership.Member) {
	k.stateFile.load(func(data []byte) error {
		s, err := decodeSnapshot(data)
		k.owner = storeHeader{Node: s.Node, Cluster: s.Cluster}
		switch {
		case err != nil:
			return err
		case s.Cluster != k.cluster && (k.lineage == nil || !k.lineage.accepted(s.Cluster)):
			return fmt.Errorf("it belongs to cluster %q", s.Cluster)
		}
		s.Left = s.Left || s.Stopped
		continues := !s.Left || rejoin == config.RejoinAlways
		resumes := !continues && k.stoppedInThisCluster(s)
		ended := !continues && (!resumes || rejoin == config.RejoinNever)
		k.seedsFirst = resumes && len(k.seeds) > 0
		k.departures, k.joins = map[string]uint32{}, s.Joins
		maps.Copy(k.departures, s.Pruned)
		end := slices.MaxFunc([]time.Time{s.Saved, lastRun}, time.Time.Compare)
		for i, m := range slices.Concat(s.Members, s.Departed) {
			k.departures[m.Name] = m.Process
			if m.wasRunning() && m.Since == 0 {
				m.Since = end.Unix()
			}
			if m.Name != self {
				m.Departed = i >= len(s.Members) || ended
				k.earlier, members = append(k.earlier, m), append(members, m.member())
			}
		}
		k.ended = ended || s.Ended
		k.member = !ended && (s.Joined || len(k.earlier) > 0)
		if !ended || k.seedsFirst { // the same seeds lead to the same cluster, which must not get a second majority
			k.stable, k.returning = s.Stable, s.Returning
			if s.Left && s.Returning == nil { // saved by 0.6.0 or earlier
				k.returning = s.afterLeave()
			}
		}
		if k.asOf = s.AsOf; k.asOf.IsZero() {
			k.asOf = end
		}
		if ended {
			k.log.Info().Int("members", len(s.Members)).Msg("the last run left the cluster gracefully, or had other " +
				"seeds: its members are not used to rejoin (leave.rejoin)")
		}
		return nil
	})
	return members
}

// stoppedInThisCluster reports whether the last run was only stopped. Entirely different seeds are taken to mean
// another cluster.
func (k *keeper) stoppedInThisCluster(s snapshot) bool {
	if len(s.StoppedWith) == 0 {
		return s.Stopped
	}
	return slices.ContainsFunc(k.seeds, func(seed string) bool { return slices.Contains(s.StoppedWith, seed) })
}

// joined tells that this run has found its cluster.
func (k *keeper) joined() { k.earlier, k.ended = nil, false }

// readmitted makes the leaves that the last run heard final, in case this run ends before it has recorded them.
func (k *keeper) readmitted() {
	if k.returning == nil {
		return
	}
	for i, m := range k.earlier {
		if offset, listed := k.returning.Leaves[m.Name]; listed && offset != gossip.Stayed {
			k.earlier[i].State = membership.Left.String()
		}
	}
	k.returning = nil
}

// dropPruned removes the members of the last run that this run has listed and then removed.
func (k *keeper) dropPruned(node *gossip.Node) {
	k.earlier = slices.DeleteFunc(k.earlier, func(m knownMember) bool {
		_, listed := node.View().Member(m.Name)
		return !listed && slices.ContainsFunc(node.Journal(m.Name), func(e membership.Entry) bool {
			return e.Kind == membership.EntryRemoved
		})
	})
}

// save writes the members of the view unless they are as they were. It reports
// whether the file is up to date.
func (k *keeper) save(view *membership.View, left bool) bool {
	stable, hasLeft := k.stable, view.Self().State == membership.Left
	k.returning = k.returning.updated(view)
	var leaves map[string]time.Duration
	var s snapshot
	if k.stayers != nil {
		s = snapshotOf(k.stayers.view, k.cluster, k.earlier)
		leaves = gossip.LeavesAround(k.stayers.view, view)
		k.stayers.addLatecomers(&s, view)
		view, stable, hasLeft = k.stayers.view, k.stayers.stable, true
	} else {
		s = snapshotOf(view, k.cluster, k.earlier)
	}
	s.Left, s.Stable = left, stable[:min(len(stable), maxSnapshotMembers)]
	for i, m := range s.Departed {
		s.Departed[i].Process = k.departures[m.Name]
	}
	s.Pruned = maps.Clone(k.departures)
	delete(s.Pruned, s.Node)
	for _, m := range slices.Concat(s.Members, s.Departed) {
		delete(s.Pruned, m.Name)
	}
	if left && k.stopped {
		s.Stopped, s.StoppedWith = true, k.seeds
		s.Left = len(k.seeds) > 0 // or a node without seeds would stay alone after a downgrade to 0.6.0
	}
	k.member = k.member || view.Len() > 1
	s.Ended = k.ended && len(k.earlier) > 0
	s.Joined, s.Returning, s.Joins = k.member, k.returning, k.joins
	if s.Returning == nil && hasLeft {
		s.Returning = s.afterLeave()
		s.Returning.Leaves = leaves
	}
	if slices.ContainsFunc(k.earlier, func(m knownMember) bool { return m.isNewerThan(view) }) {
		s.AsOf = k.asOf
	}
	if !sameMembers(k.last, s) { // or the new time alone would have the file written
		k.last = s
	}
	return k.stateFile.save(k.last.encode())
}

// rejoinThrough returns the members of the last run in random order, those that were alive first.
func (k *keeper) rejoinThrough() (members []membership.Member) {
	candidates := slices.DeleteFunc(slices.Clone(k.earlier), func(m knownMember) bool { return m.Departed })
	rand.Shuffle(len(candidates), func(i, j int) { candidates[i], candidates[j] = candidates[j], candidates[i] })
	slices.SortStableFunc(candidates, func(a, b knownMember) int { return wasDown(a) - wasDown(b) })
	for _, m := range candidates {
		members = append(members, m.member())
	}
	return members
}

// stoppedPeers returns the members that had left before the last run ended, latest first. They may be back, and the
// only ones that run.
func (k *keeper) stoppedPeers() (members []membership.Member) {
	if k.ended {
		return nil
	}
	for _, known := range k.earlier {
		if m := known.member(); m.State == membership.Left && !m.ForcedOut {
			members = append(members, m)
		}
	}
	slices.SortStableFunc(members, func(a, b membership.Member) int { return b.Since.Compare(a.Since) })
	return members
}

func wasDown(m knownMember) int {
	if m.State == membership.Alive.String() {
		return 0
	}
	return 1
}
