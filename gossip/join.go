package gossip

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/joining"
	"heartbeat/gossip/internal/seeds"
	"heartbeat/gossip/internal/swim"
	"heartbeat/membership"
)

// maxDials bounds the seeds that are tried at the same time. One that hangs counts for a probe interval only.
const maxDials = 16

// ErrNotAdmitted means that the cluster responds, but does not accept this node as a member.
var ErrNotAdmitted = joining.ErrNotAdmitted

// SeedError says why joining through one seed failed.
type SeedError struct {
	Seed string // as given
	Addr string // the resolved address that was tried; empty when resolving failed
	Err  error
}

func (e *SeedError) Error() string {
	if e.Addr == "" || e.Addr == e.Seed {
		return "seed " + e.Seed + ": " + e.Err.Error()
	}
	return "seed " + e.Seed + " (" + e.Addr + "): " + e.Err.Error()
}

// Unwrap returns the cause.
func (e *SeedError) Unwrap() error { return e.Err }

// Advice returns what an operator of a node that has never joined should check first, or "".
func (e *SeedError) Advice() string {
	if seeds.IsUnlisted(e.Err) {
		return seeds.UnlistedAdvice
	}
	return ""
}

// JoinResult reports the outcome for each seed.
type JoinResult struct {
	Joined []string     // addresses that answered, in the order of the answers
	Failed []*SeedError // one for each seed or address that did not; those still being tried are in neither
}

// Join joins the cluster that the seeds belong to. It resolves and tries all seeds in parallel, and succeeds if one
// responds. It skips a seed that is this node itself; if there is no other, the node starts a new cluster and Join
// succeeds. A seed that leads back to this node, as a load balancer may, is retried for up to 5 s before the node
// concludes that. If no seed responds, the error joins one *SeedError per failure. If the cluster does not accept the
// node, it is ErrNotAdmitted. Canceling ctx makes Join return early, and exchanges in progress end within
// Config.StreamTimeout. A name lookup may take two minutes, and the other seeds are tried meanwhile.
//
// A seed without a port is tried at this node's own port. If that joins no member, it is tried at DefaultPort on hosts
// where no other node listens at the first port.
//
// After a success, the node remembers the valid seeds and contacts them again while members are failed (see
// Config.HealInterval). An overloaded seed is retried without an error.
func (n *Node) Join(ctx context.Context, seeds []string) (JoinResult, error) {
	if n.detector.Held() > 1 {
		n.joins.ByOperator.Add(1)
		defer n.joins.ByOperator.Add(-1)
	}
	lookups := n.newLookups()
	defer lookups.Close()
	for {
		attempt := lookups.Begin(ctx)
		result, err := n.join(ctx, attempt, lookups, seeds, savedMembers{})
		if endsJoining(ctx, err) || refusedByCluster(err) || !lookups.Incomplete() {
			return result, err
		}
		if wait.For(attempt, n.cfg.StreamTimeout); ctx.Err() != nil {
			return result, fmt.Errorf("gave up joining: %w; the last error was: %w", context.Cause(ctx), err)
		}
	}
}

func endsJoining(ctx context.Context, err error) bool {
	return err == nil || errors.Is(err, ErrClosed) || errors.Is(err, ErrLeft) || ctx.Err() != nil
}

func refusedByCluster(err error) bool {
	return errors.Is(err, ErrNameConflict) || errors.Is(err, ErrNotAdmitted)
}

var errLateLookup = errors.New("no seed has responded yet, and name lookups are slow")

// join makes one attempt. The context attempt is from lookups.Begin, and ends only the search for a seed.
func (n *Node) join(ctx, attempt context.Context, lookups *seeds.Lookups, seeds []string, saved savedMembers,
) (JoinResult, error) {
	if err := n.detector.Begin(); err != nil {
		return JoinResult{}, err
	}
	defer n.detector.End()
	if len(seeds)+len(saved.addrs) == 0 {
		return JoinResult{}, errors.New("no seed is given")
	}
	_ = n.detector.FollowHost() // the network may have come up since; Info.AddressProblem reports a failure
	newcomer := n.joins.Begin()
	if newcomer {
		defer n.joins.End()
	}
	result, self := n.findCluster(attempt, lookups, seeds, saved)
	if err := ctx.Err(); err != nil && len(result.Joined) == 0 {
		return result, fmt.Errorf("gave up joining: %w", context.Cause(ctx))
	}
	if len(result.Joined)+len(result.Failed) == 0 && lookups.Incomplete() { // too early to start a new cluster
		return result, errLateLookup
	}
	if len(result.Joined) > 0 && newcomer {
		if err := n.confirmJoin(ctx, result.Joined); err != nil {
			return JoinResult{Failed: result.Failed}, err
		}
	}
	if len(result.Joined) > 0 || self && len(result.Failed) == 0 {
		n.detector.AddSeeds(slices.DeleteFunc(slices.Clone(seeds), func(seed string) bool { _, err := ParseSeed(seed, DefaultPort); return err != nil }))
		if len(result.Joined) > 0 && len(n.joins.MembersAt(result.Joined)) == 0 {
			swim.JoinedThroughBalancer(n.detector)
		}
		// Saved members may have answered in place of the seeds.
		if len(result.Failed) > 0 || len(result.Joined) < len(seeds)+len(saved.addrs) || len(seeds) == 0 {
			swim.MissedSeeds(n.detector)
		}
		return result, nil
	}
	errs := make([]error, len(result.Failed))
	for i, f := range result.Failed {
		errs[i] = f
	}
	return result, errors.Join(errs...)
}

// confirmJoin finds out whether the cluster lists this node and reaches it.
func (n *Node) confirmJoin(ctx context.Context, joined []string) error {
	n.joins.Checked.Store(true)
	if err := n.joins.Check(ctx, joined); err != nil {
		return err
	}
	for _, addr := range joined {
		n.detector.Met(netip.MustParseAddrPort(addr)) // resolveSeeds has formatted it
	}
	if n.sockets == nil { // TestAddress reads the sockets' routes and counters
		return nil
	}
	swim.NoteFamilies(n.detector)
	if n.detector.AddressMayBeWrong() || !n.detector.Address().Addr().IsLoopback() { // a firewall may be in the way
		n.detector.TestAddress()
	}
	return nil
}

// confirmFound is confirmJoin for a node that has met its cluster through healing, its own or the cluster's.
func (n *Node) confirmFound(ctx context.Context) {
	if !wait.For(ctx, n.cfg.ProbeInterval) { // for the merge, and for a join of its own to take over
		return
	}
	if n.joins.Confirming() || n.joins.Checked.Load() {
		return
	}
	n.joins.Found.Store(true)
	defer n.joins.Found.Store(false)
	if err := n.confirmJoin(ctx, nil); errors.Is(err, ErrNotAdmitted) {
		n.cfg.Logger.Warn().Err(err).Msg("this node has met its cluster, but is not a member")
	}
}

const (
	// maxLoopTime is for how long a seed must lead only to this node before that is the first of a new cluster.
	maxLoopTime = 5 * time.Second
	loopTries   = 20
)

var errNoMember = errors.New("it responds, but has no live member that this node accepts: it is leaving, or " +
	"this node's network.allowed excludes its members")

// findCluster tries the seeds, and says whether one is this node. It repeats that while an address in front of all
// members leads back to this node.
func (n *Node) findCluster(ctx context.Context, lookups *seeds.Lookups, seeds []string, saved savedMembers,
) (result JoinResult, self bool) {
	limit := min(maxLoopTime, 5*n.cfg.ProbeInterval)
	var loops []string // addresses that have led to this node
	for try, began := 1, time.Now(); ; try++ {
		metSelf := n.joins.MetSelf.Load()
		result, self = n.joinThrough(ctx, lookups, seeds, saved, n.defaultPort())
		if len(result.Joined) == 0 && n.defaultPort() != DefaultPort {
			result = n.joinAtDefaultPort(ctx, lookups, seeds, result)
		}
		if len(result.Joined) > 0 && n.detector.Held() > 1 {
			return result, self
		}
		for _, addr := range result.Joined {
			if n.joins.MetSelf.Load() == metSelf {
				result.Failed = append(result.Failed, &SeedError{Seed: addr, Addr: addr, Err: errNoMember})
			} else {
				loops = append(loops, addr)
			}
		}
		result.Joined = nil
		// A balancer closes the connection if its choice is down. These errors show that other nodes are behind it.
		other := func(f *SeedError) bool {
			return slices.Contains(loops, f.Addr) && (swim.Foreign(f.Err) || errors.Is(f.Err, ErrNameConflict) || f.Err == errNoMember)
		}
		if loops == nil || slices.ContainsFunc(result.Failed, other) {
			return result, self
		}
		result.Failed = slices.DeleteFunc(result.Failed, func(f *SeedError) bool { return slices.Contains(loops, f.Addr) })
		if try >= loopTries/4 && time.Since(began) >= limit || !wait.For(ctx, limit/loopTries) || n.detector.Context().Err() != nil {
			return result, true
		}
	}
}

// joinThrough tries all seeds and saved members once, and says whether a seed was this node.
func (n *Node) joinThrough(ctx context.Context, lookups *seeds.Lookups, seeds []string, saved savedMembers,
	defaultPort int,
) (JoinResult, bool) {
	targets, result, own := n.resolveSeeds(ctx, lookups, seeds, defaultPort)
	n.faceSeeds(targets, own)
	if len(seeds) > 0 {
		tried := slices.Concat(targets, result.Failed)
		n.noteMissedSeeds(tried, nil) // another node may join this one meanwhile
		defer func() { n.noteMissedSeeds(tried, result.Joined) }()
	}
	unverified, isSelf := make(map[string]bool), n.selfCheck()
	for _, addr := range saved.addrs {
		text := addr.String()
		if !isSelf(addr) && !slices.ContainsFunc(targets, func(t *SeedError) bool { return t.Addr == text }) {
			targets, unverified[text] = append(targets, &SeedError{Seed: text, Addr: text}), true
		}
	}
	exchange := func(ctx context.Context, addr string) error {
		if unverified[addr] {
			if err := n.joins.CheckSaved(netip.MustParseAddrPort(addr), saved.state); err != nil {
				return err
			}
		}
		return n.joinPatiently(ctx, addr)
	}
	for _, r := range n.tryTargets(ctx, targets, exchange) {
		if r.Err == nil {
			result.Joined = append(result.Joined, r.Addr)
		} else {
			result.Failed = append(result.Failed, r)
		}
	}
	return result, len(own) > 0 || len(targets)+len(result.Failed) == 0
}

// joinAtDefaultPort tries those seeds again that name no port, after nobody was joined at this node's own one: not where somebody listens at that, who
// is the one that is meant. It returns what became of all seeds.
func (n *Node) joinAtDefaultPort(ctx context.Context, lookups *seeds.Lookups, seeds []string, first JoinResult,
) JoinResult {
	seeds = slices.DeleteFunc(slices.Clone(seeds), func(seed string) bool {
		s, err := ParseSeed(seed, 0)
		return err != nil || s.SRV || s.Port != 0 ||
			slices.ContainsFunc(first.Failed, func(f *SeedError) bool { return f.Seed == seed && !swim.NobodyThere(f.Err) })
	})
	second, _ := n.joinThrough(ctx, lookups, seeds, savedMembers{}, DefaultPort)
	if len(second.Joined) > 0 {
		n.ownPort.Store(false)
	} else if len(first.Failed) == 0 { // a node that is its own seed, the first of its cluster
		return first
	}
	second.Failed = append(first.Failed, second.Failed...)
	return second
}

// resolveSeeds turns seeds into addresses, each once, and returns this node's own separately.
func (n *Node) resolveSeeds(ctx context.Context, lookups *seeds.Lookups, seeds []string, defaultPort int,
) (targets []*SeedError, result JoinResult, own []netip.AddrPort) {
	type answer struct {
		addrs []netip.AddrPort
		err   error
	}
	answers := make([]answer, len(seeds))
	var wg sync.WaitGroup
	for i, seed := range seeds {
		wg.Go(func() { answers[i].addrs, answers[i].err = lookups.Get(ctx, seed, defaultPort) })
	}
	wg.Wait()
	seen, isSelf := make(map[netip.AddrPort]bool), n.selfCheck()
	for i, a := range answers {
		if a.err != nil {
			result.Failed = append(result.Failed, &SeedError{Seed: seeds[i], Err: a.err})
		}
		for _, addr := range a.addrs {
			switch {
			case seen[addr]:
			case isSelf(addr):
				own = append(own, addr)
			default:
				targets = append(targets, &SeedError{Seed: seeds[i], Addr: addr.String()})
			}
			seen[addr] = true
		}
	}
	return targets, result, own
}

// tryTargets exchanges state with all addresses and returns the outcomes that
// are known when all have answered, when ctx ends, or a probe's time after the
// first success or conflict of names: a seed that hangs must not hold up a node that has joined, nor
// one that was started again and has only to wait until its old self is held failed. Of one
// seed with many addresses no more are begun after one has answered: they are
// of one cluster, and each exchange costs the whole list.
func (n *Node) tryTargets(ctx context.Context, targets []*SeedError, exchange func(context.Context, string) error) []*SeedError {
	outcomes := make(chan *SeedError, len(targets))
	slots := make(chan struct{}, maxDials)
	var answered sync.Map // by seed
	ctx, giveUp := context.WithCancel(ctx)
	defer giveUp()
	for _, t := range targets {
		n.detector.Fork(func() {
			select {
			case slots <- struct{}{}:
				release := sync.OnceFunc(func() { <-slots })
				defer release()
				defer time.AfterFunc(n.cfg.ProbeInterval, release).Stop()
				if _, ok := answered.Load(t.Seed); ok {
					outcomes <- nil
					return
				}
				if t.Err = exchange(ctx, t.Addr); t.Err == nil {
					answered.Store(t.Seed, true)
				}
			case <-ctx.Done():
				t.Err = context.Cause(ctx)
			}
			outcomes <- t
		})
	}
	var known []*SeedError
	var enough <-chan time.Time
	for range targets {
		select {
		case t := <-outcomes:
			if t == nil {
				continue
			}
			if known = append(known, t); t.Err == nil {
				n.joins.Answered()
			}
			if enough == nil && (t.Err == nil || errors.Is(t.Err, ErrNameConflict)) {
				enough = time.After(n.cfg.ProbeTimeout)
			}
		case <-enough:
			return known
		case <-ctx.Done():
			return known
		}
	}
	return known
}

// A seed that many nodes join through at the same moment serves 128 of them and
// closes the streams of the others, or lets them wait for too long.
const (
	crowdedTries = 5
	crowdedWait  = 250 * time.Millisecond // before the second try; it doubles
)

// joinPatiently exchanges state with one address. When that seems to have too
// much to do, it is asked again after a while, four times at most, and nobody is
// told.
func (n *Node) joinPatiently(ctx context.Context, addr string) error {
	pause := crowdedWait
	for try := 1; ; try++ {
		if err := n.checkName(); err != nil {
			return err
		}
		n.boards.Joining()
		err := n.detector.Join(addr)
		if err == nil {
			if seed, err := netip.ParseAddrPort(addr); err == nil {
				n.boards.AskForAll(seed)
			}
			return nil
		}
		if try == crowdedTries || !crowded(err) {
			return joinError(err)
		}
		select {
		case <-time.After(pause/2 + rand.N(pause)):
		case <-ctx.Done():
			return joinError(err)
		case <-n.detector.Context().Done():
			return joinError(err)
		}
		pause *= 2
	}
}

// crowded says whether an exchange may have failed because the other side had
// too many: it accepted the stream and then closed it, or was too slow.
func crowded(err error) bool {
	text := err.Error()
	for _, sign := range []string{"EOF", "connection reset", "broken pipe"} {
		if strings.Contains(text, sign) {
			return true
		}
	}
	return strings.Contains(text, "i/o timeout") && !strings.Contains(text, "dial ")
}

// joinError makes the engine's error readable and, where it can be told, typed.
func joinError(err error) error {
	text := err.Error()
	if i := strings.Index(text, ErrNameConflict.Error()); i >= 0 {
		return fmt.Errorf("%w%s", ErrNameConflict, strings.TrimRight(text[i+len(ErrNameConflict.Error()):], "\n "))
	}
	return swim.Explain(err)
}

// Bounds of the wait between two attempts of JoinUntil.
const (
	minJoinWait     = 500 * time.Millisecond
	maxJoinWait     = 30 * time.Second
	maxConflictWait = 2 * time.Second
	maxShunWait     = 5 * time.Minute
)

// JoinUntil calls Join until it succeeds or ctx ends. The backoff doubles from 0.5 s to 30 s, and each wait is drawn
// from its upper half, so that nodes that start together do not retry together. After ErrNameConflict it is at most 2
// s, because a node that restarted at another address only has to wait until its old process is declared failed. While
// only other programs such as Serf respond, it grows to 5 min, because each attempt logs an error there. If report is
// not nil, it is called with each failed attempt and the wait that follows. A seed that begins to answer pings ends
// that wait.
func (n *Node) JoinUntil(ctx context.Context, seeds []string, report func(attempt int, wait time.Duration, err error)) (JoinResult, error) {
	return n.Rejoin(ctx, seeds, nil, report)
}

// savedMembers are the members of an earlier run.
type savedMembers struct {
	addrs []netip.AddrPort
	state map[string]membership.State // by name
}

// maxSavedTried bounds the saved addresses that an attempt tries.
const maxSavedTried = 32

// Rejoin is JoinUntil that also tries the addresses of the first 32 of the members of an earlier run. An address may
// have passed to another cluster, so it is used only if one of these members is there. A member that had left must also
// know of this node or of one that had not. In a SeedError, its Seed is the address.
func (n *Node) Rejoin(ctx context.Context, seeds []string, members []membership.Member,
	report func(attempt int, wait time.Duration, err error),
) (JoinResult, error) {
	if last := n.expected.Load(); last != nil && len(seeds) > 0 {
		last.seeds.Store(new(slices.Clone(seeds)))
	}
	saved := savedMembers{state: make(map[string]membership.State)}
	var sought []uint32
	for _, m := range members {
		saved.state[m.Name], sought = m.State, append(sought, membership.StableHash(m.Name))
		if len(saved.addrs) < maxSavedTried && m.Addr.IsValid() {
			saved.addrs = append(saved.addrs, m.Addr)
		}
	}
	if sought != nil {
		n.joins.Sought.Store(&sought)
	}
	lookups, began := n.newLookups(), time.Now()
	defer lookups.Close()
	answered := make(map[netip.AddrPort]bool)
	for attempt := 1; ; attempt++ {
		current := lookups.Begin(ctx)
		result, err := n.join(ctx, current, lookups, seeds, saved)
		if endsJoining(ctx, err) {
			return result, err
		}
		wait := joinWait(attempt, err)
		pause := wait/2 + rand.N(wait/2)
		awaitsLookup := lookups.Incomplete() && time.Since(began) < n.cfg.StreamTimeout
		if report != nil && (!awaitsLookup || refusedByCluster(err)) {
			report(attempt, pause, err)
		}
		n.awaitSeed(current, pause, result.Failed, answered)
		if ctx.Err() != nil {
			return result, fmt.Errorf("gave up joining after %d attempts: %w; the last error was: %w", attempt, context.Cause(ctx), err)
		}
		if n.detector.Context().Err() != nil {
			return result, ErrClosed
		}
	}
}

// maxSeedPings bounds the pings per probe interval between two attempts to join.
const maxSeedPings = 4

// awaitSeed waits for the pause, or until an agent answers at one of the failed addresses. An address that is in
// answered has ended a pause before, so its joins fail for a reason that pings do not show.
func (n *Node) awaitSeed(ctx context.Context, pause time.Duration, failed []*SeedError, answered map[netip.AddrPort]bool) {
	ctx, cancel := context.WithTimeout(ctx, pause)
	defer cancel()
	defer context.AfterFunc(n.detector.Context(), cancel)()
	var silent []netip.AddrPort
	for _, f := range failed {
		addr, err := netip.ParseAddrPort(f.Addr)
		if err == nil && !answered[addr] && swim.Unanswered(f.Err) {
			silent = append(silent, addr)
		}
	}
	for wait.For(ctx, n.cfg.ProbeInterval) {
		for _, addr := range n.detector.AgentsAt(ctx, random.Some(silent, maxSeedPings)) {
			answered[addr] = true
			cancel()
		}
	}
}

// joinWait is the longest wait after that attempt, which failed with err.
func joinWait(attempt int, err error) time.Duration {
	limit := maxJoinWait
	switch {
	case errors.Is(err, ErrNameConflict):
		limit = maxConflictWait
	case onlyOtherPrograms(err):
		limit = maxShunWait
	}
	return min(minJoinWait<<min(attempt-1, 16), limit)
}

// onlyOtherPrograms says whether another program has answered at each of the seeds.
func onlyOtherPrograms(err error) bool {
	all, ok := err.(interface{ Unwrap() []error }) // as Join returns it
	return ok && !slices.ContainsFunc(all.Unwrap(), func(e error) bool { return !swim.AnotherProgram(e) })
}
