package joining

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/internal/swim"
	"heartbeat/membership"
)

// A host that is rebuilt, or started as another user, generates a new key and runs alone. Its cluster sees only that it
// has stopped or failed. So a node asks for the member list at the addresses of its seeds and former members, and
// reports those that answer with another key.
//
// Healing tries seeds and failed members anyway, and its results name the addresses to test. It does not try members
// that were stopped, so the first live member does. The tests go on while they find another key, which keeps the report
// current and shows the other host that it is missed.

var _ = component.DeclareProblems(map[string]component.ProblemType{
	"other_key": {Severity: component.Critical, Subject: "address",
		Message: "$who at $address answers with another gossip key or cluster name; run `heartbeat invite` on a host " +
			"that has the cluster's key, and then `heartbeat join ADDRESS --invite CODE` on the host that lacks it; " +
			"if it belongs to another cluster now, $dismiss"},
})

const (
	// keyTestRest is the least time between two rounds of tests, in probe intervals.
	keyTestRest = 5
	// keyTestsPerRound keeps a cluster that has stopped thousands of hosts from dialing all of them.
	keyTestsPerRound = 4
	// stopNewsTime is how long after a leave the node may learn that it was only a stop. No event reports that.
	stopNewsTime = 90 * time.Second
	// maxOtherKeys bounds the addresses that await a test or are reported.
	maxOtherKeys = 64
)

// keyTests are the tests for another key.
type keyTests struct {
	worker *wait.Worker
	tested map[netip.AddrPort]time.Time // used only by the worker

	mu      sync.Mutex
	doubted map[netip.AddrPort]bool // guarded by mu; true once a test has confirmed it
	seeds   []netip.AddrPort        // guarded by mu; those of them that are doubted as seeds, and not as members
}

// OtherClusterAt takes an address that has answered with another key or cluster name. It does not block.
func (j *Joiner) OtherClusterAt(addr netip.AddrPort) {
	k := &j.keyTests
	k.mu.Lock()
	_, known := k.doubted[addr]
	isNew := j.cfg.Encrypted && !known && len(k.doubted) < maxOtherKeys
	if isNew {
		k.doubted[addr] = false
	}
	k.mu.Unlock()
	if isNew {
		k.worker.WakeUp()
	}
}

// reviewKeyTests follows a change of a member, which may have stopped or may have been the first one.
func (j *Joiner) reviewKeyTests(m membership.Member) {
	if j.cfg.Encrypted && !isRunning(m) && !m.Local {
		j.keyTests.worker.WakeUp()
	}
}

// lastMembers returns the member that has or had each address last, and the first live member in name order.
func (j *Joiner) lastMembers() (at map[netip.AddrPort]membership.Member, first membership.Member) {
	at = map[netip.AddrPort]membership.Member{}
	for _, r := range j.Absent() { // a node that is alone since its restart does not list these
		if r.State == membership.Failed {
			at[r.Addr] = membership.Member{Name: r.Name, Addr: r.Addr, State: r.State, Tags: r.Tags}
		}
	}
	for m := range j.detector.View().All() {
		if other, taken := at[m.Addr]; !taken || isRunning(m) || (!isRunning(other) && m.Since.After(other.Since)) {
			at[m.Addr] = m
		}
		if m.State == membership.Alive && (first.Name == "" || m.Name < first.Name) {
			first = m
		}
	}
	return at, first
}

// missed reports whether the cluster expects a member back.
func missed(m membership.Member) bool {
	return !m.Ephemeral() && (m.State == membership.Failed || m.Stopped())
}

// testKeys is the step of the worker. It rests first, so that a host that only restarts is back by then.
func (j *Joiner) testKeys(ctx context.Context) (pause time.Duration, idle bool) {
	if !wait.For(ctx, keyTestRest*j.cfg.ProbeInterval) {
		return 0, true
	}
	k := &j.keyTests
	at, first := j.lastMembers()
	due := j.stillDoubted(ctx, at)
	awaitsNews := false
	for addr, m := range at {
		if !first.Local || m.State != membership.Left || m.Ephemeral() {
			continue
		}
		awaitsNews = awaitsNews || time.Since(m.Since) < stopNewsTime
		if missed(m) && !slices.Contains(due, addr) {
			due = append(due, addr)
		}
	}
	maps.DeleteFunc(k.tested, func(addr netip.AddrPort, _ time.Time) bool { return !slices.Contains(due, addr) })
	slices.SortFunc(due, netip.AddrPort.Compare)
	slices.SortStableFunc(due, func(a, b netip.AddrPort) int { return k.tested[a].Compare(k.tested[b]) })
	for _, addr := range due[:min(len(due), keyTestsPerRound)] {
		k.tested[addr] = time.Now()
		_, err := j.detector.List(addr, j.cfg.ProbeInterval)
		k.mu.Lock()
		if _, listed := k.doubted[addr]; listed && swim.AnotherCluster(err) { // List has called OtherClusterAt
			k.doubted[addr] = true
		} else {
			delete(k.doubted, addr)
		}
		k.mu.Unlock()
	}
	if !first.Local { // in the end every member may test an address, and their sum should not grow with the cluster
		pause = time.Duration(j.detector.Held()) * j.cfg.ProbeInterval
	}
	return pause, len(due) == 0 && !awaitsNews
}

// stillDoubted forgets the addresses that are neither a missed member's nor a seed's, and returns the others.
func (j *Joiner) stillDoubted(ctx context.Context, at map[netip.AddrPort]membership.Member) (addrs []netip.AddrPort) {
	k := &j.keyTests
	k.mu.Lock()
	all := slices.Collect(maps.Keys(k.doubted))
	k.mu.Unlock()
	seeds := sync.OnceValue(func() []*SeedError {
		lookups := j.newLookups()
		defer lookups.Close()
		targets, _, _ := j.resolveSeeds(ctx, lookups, j.detector.Seeds(), j.SeedPort())
		return targets
	})
	var asSeeds []netip.AddrPort
	for _, addr := range all {
		m, isMember := at[addr]
		isSeed := func(seed *SeedError) bool { return seed.Addr == addr.String() }
		switch {
		case isMember && missed(m):
			addrs = append(addrs, addr)
		case !isMember && slices.ContainsFunc(seeds(), isSeed):
			asSeeds = append(asSeeds, addr)
		default:
			k.mu.Lock()
			delete(k.doubted, addr)
			k.mu.Unlock()
		}
	}
	k.mu.Lock()
	k.seeds = asSeeds
	k.mu.Unlock()
	return append(addrs, asSeeds...)
}

func (j *Joiner) otherKeyProblems() (problems []component.Problem) {
	k := &j.keyTests
	k.mu.Lock()
	confirmed, seeds := maps.Clone(k.doubted), k.seeds
	k.mu.Unlock()
	maps.DeleteFunc(confirmed, func(_ netip.AddrPort, confirmed bool) bool { return !confirmed })
	if len(confirmed) == 0 {
		return nil
	}
	at, _ := j.lastMembers()
	for _, addr := range slices.SortedFunc(maps.Keys(confirmed), netip.AddrPort.Compare) {
		args := map[string]string{"address": addr.String()}
		switch m, isMember := at[addr]; {
		case !isMember && slices.Contains(seeds, addr):
			args["who"] = "the seed"
			args["dismiss"] = "remove it from cluster.seeds and reload, or restart the agent if `heartbeat join` added it"
		case isMember && missed(m):
			args["who"], args["dismiss"] = "former member "+m.Name, "remove it with force-leave --prune"
			args["member"] = m.Name
		default:
			continue
		}
		problems = append(problems, component.Problem{Code: "other_key", Args: args})
	}
	return problems
}
