package agent

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"heartbeat/cmd/heartbeat/internal/base/machine"
	"heartbeat/cmd/heartbeat/internal/base/wait"
	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip"
	"heartbeat/gossip/diskfile/atomicfile"
)

// An agent redeems a code in three durable steps: it saves a ticket, then the keyring, and then the code's ID with the
// cluster's name. After a crash between them, the ticket gets the same grant again.

const (
	invitedKind    = "invitation"
	invitedVersion = "1"
	// maxRedeemed is how many codes an agent remembers beside its first, which its first command line has.
	maxRedeemed = 32
	// tryKeyTime is enough to repeat a lost SYN.
	tryKeyTime = 3 * time.Second
)

// invited is the content of the file "invitation". It has no code.
type invited struct {
	// Cluster is the name that the last grant had. It is the default of cluster.name.
	Cluster string `json:"cluster,omitempty"`
	// Redeemed are the IDs of the codes that the agent ignores, the oldest first.
	Redeemed []string `json:"redeemed,omitempty"`
	// Ticket is that of an exchange that is not finished.
	Ticket string `json:"ticket,omitempty"`
	// LeftKey is the ID of the key of a cluster that the node has left with `heartbeat leave`, and has not been asked
	// to join again.
	LeftKey string `json:"left_key,omitempty"`
}

// readInvited makes up for a damaged file with the cluster's name of the last run. The agent then finds that its seeds
// accept its key, and records its code again.
func readInvited(dataDir string) (record invited) {
	if dataDir == "" {
		return invited{}
	}
	data, err := readBounded(filepath.Join(dataDir, invitedKind), maxKeptBytes)
	if errors.Is(err, fs.ErrNotExist) || unseal(invitedKind, invitedVersion, data, &record) == nil {
		return record
	}
	if names := lastIdentity(dataDir).Names; len(names) > 0 {
		return invited{Cluster: names[0].Cluster}
	}
	return invited{}
}

func (r invited) save(dataDir string) error {
	data, err := seal(invitedKind, invitedVersion, r)
	if err == nil {
		err = atomicfile.Write(filepath.Join(dataDir, invitedKind), data, 0o600)
	}
	if err != nil {
		return fmt.Errorf("cannot record the invitation: %w; free space in data_dir, and use the same code again", err)
	}
	return nil
}

func (r invited) with(code gossip.InvitationCode) invited {
	r.Ticket = ""
	r.Redeemed = append(r.Redeemed, code.ID())
	if len(r.Redeemed) > maxRedeemed {
		r.Redeemed = slices.Delete(r.Redeemed, 1, 2)
	}
	return r
}

// Redemption is one host's use of an invitation.
type Redemption struct {
	Code  gossip.InvitationCode
	Claim gossip.InvitationClaim
	Seeds []string
	Port  int // this host's gossip port, which a seed without one may mean
	// Unneeded, unless nil, is asked before each attempt whether the host can do without the grant.
	Unneeded func(seeds []netip.AddrPort) (bool, error)
	Save     func(gossip.InvitationGrant) error
	// Waiting gets each attempt that the issuer has not answered.
	Waiting func(err error, next time.Duration)
}

// otherSeedsTime is how long the issuer may stay silent once another seed has refused the code.
const otherSeedsTime = 30 * time.Second

// Run tries until the issuer has answered or ctx ends.
func (r Redemption) Run(ctx context.Context) error {
	const firstPause, lastPause = 250 * time.Millisecond, 5 * time.Second
	var refusers []string
	var firstRefusal time.Time
	for pause := firstPause; ; pause = min(2*pause, lastPause) {
		if r.Unneeded != nil {
			addrs, _ := SeedAddrs(ctx, r.Seeds, r.Port) // the attempt reports a failed lookup
			if unneeded, err := r.Unneeded(addrs); unneeded || err != nil {
				return err
			}
		}
		var silent error
		for _, seed := range r.Seeds {
			switch err := r.attempt(ctx, seed); {
			case errors.Is(err, gossip.ErrIssuerSilent):
				silent = errors.Join(silent, err)
			case !errors.Is(err, gossip.ErrInvitationRefused):
				return err
			case !slices.Contains(refusers, seed):
				refusers = append(refusers, seed)
				firstRefusal = cmp.Or(firstRefusal, time.Now())
			}
		}
		if refusers != nil && (silent == nil || time.Since(firstRefusal) > otherSeedsTime) {
			return fmt.Errorf("%w at %s: the code is mistyped, spent or expired, the agent that issued it has restarted, "+
				"that address is not its gossip port, or its network.allowed excludes this host; run `heartbeat invite` "+
				"on a member for a new one", gossip.ErrInvitationRefused, strings.Join(refusers, ", "))
		}
		if ctx.Err() == nil {
			r.Waiting(silent, pause)
		}
		if !wait.For(ctx, pause) {
			return fmt.Errorf("%s; check that the agent at %s runs, and that TCP reaches its gossip port",
				oneLine(silent), strings.Join(r.Seeds, ", "))
		}
	}
}

func (r Redemption) attempt(ctx context.Context, seed string) error {
	addrs, err := SeedAddrs(ctx, []string{seed}, r.Port)
	if len(addrs) == 0 {
		return fmt.Errorf("%w: %w", gossip.ErrIssuerSilent, cmp.Or(err, errors.New(seed+" has no address")))
	}
	return gossip.RedeemInvitation(ctx, machine.Dial, addrs, r.Code, r.Claim, r.Save)
}

// redeem gives the agent the key of the seeds' cluster, and returns the keyring that has it. ring is the present one,
// or nil. mayReplace fails if that must be kept.
func (a *agent) redeem(ctx context.Context, s *config.Settings, seeds []string, code gossip.InvitationCode,
	ring *gossip.Keyring, mayReplace func(seedRejects bool) (bool, error),
) (*gossip.Keyring, error) {
	record := readInvited(s.DataDir)
	if ring != nil && slices.Contains(record.Redeemed, code.ID()) {
		return ring, nil
	}
	if len(seeds) == 0 {
		return nil, errors.New("an invitation needs the address of its issuer: add the --join that `heartbeat invite` printed")
	}
	record.Ticket = cmp.Or(record.Ticket, rand.Text())
	prepare := sync.OnceValue(func() error { // so that a disk that would fail spends no use
		if err := probeWritable(filepath.Dir(s.KeyringPath)); err != nil {
			return fmt.Errorf("cannot save a key as %s: %w; give encryption.keyring a writable place", s.KeyringPath, err)
		}
		return record.save(s.DataDir)
	})
	err := Redemption{
		Code: code, Claim: gossip.InvitationClaim{Node: NodeName(s), Ticket: record.Ticket}, Seeds: seeds, Port: s.Gossip.Port,
		Unneeded: func(addrs []netip.AddrPort) (bool, error) {
			if ring == nil {
				return false, prepare()
			}
			answer := tryKey(ctx, a.withoutSelf(addrs), s.Gossip.Cluster, ring)
			if answer == gossip.KeyAccepted {
				a.log.Info().Msg("a seed accepts this node's key, so the invitation is not used")
				return true, record.with(code).save(s.DataDir)
			}
			if may, err := mayReplace(answer == gossip.KeyRejected); !may {
				return true, err
			}
			return false, prepare()
		},
		Save: func(g gossip.InvitationGrant) error {
			cluster := g.Cluster
			granted, err := gossip.NewKeyring(g.Keys[0], g.Keys[1:]...)
			if err != nil {
				return fmt.Errorf("the issuer has sent an invalid keyring: %w", err)
			}
			if s.Origin("cluster.name") != "default" && cluster != s.Gossip.Cluster && !s.Gossip.AcceptsCluster(cluster) {
				return fmt.Errorf("the invitation is to cluster %q, but cluster.name is %q here; remove that setting, "+
					"and use the same code again", cluster, s.Gossip.Cluster)
			}
			if a.node != nil && reachesMember(a.node.View()) { // one has arrived during the exchange
				return errHasMembers
			}
			if ring, err = a.installKey(ring, granted); err != nil {
				return err
			}
			record.Cluster = cluster
			a.log.Info().Str("invitation", code.ID()).Str("keyring", s.KeyringPath).Msg("redeemed the invitation")
			return record.with(code).save(s.DataDir)
		},
		Waiting: func(err error, next time.Duration) {
			a.log.Warn().Str("error", oneLine(err)).Stringer("next_try_in", next).
				Msg("cannot redeem the invitation yet; check that TCP reaches its issuer, and if that is gone, " +
					"run `heartbeat invite` on a member for a new one")
		},
	}.Run(ctx)
	return ring, err
}

// withoutSelf leaves out the running node's own addresses, which accept its key.
func (a *agent) withoutSelf(addrs []netip.AddrPort) []netip.AddrPort {
	if a.node == nil {
		return addrs
	}
	var self neighbor
	self.Bind, _ = netip.ParseAddrPort(a.node.Info().Bind)
	return slices.DeleteFunc(slices.Clone(addrs), func(addr netip.AddrPort) bool {
		return addr == a.node.Self().Addr || (self.isAt(addr) && isOnThisHost(addr.Addr()))
	})
}

// tryKey returns the best answer at any of the addresses.
func tryKey(ctx context.Context, addrs []netip.AddrPort, cluster string, ring *gossip.Keyring) (best gossip.KeyAnswer) {
	ctx, cancel := context.WithTimeout(ctx, tryKeyTime)
	defer cancel()
	answers := make(chan gossip.KeyAnswer)
	for _, addr := range addrs {
		go func() { answers <- gossip.TryKey(ctx, machine.Dial, addr, cluster, ring) }()
	}
	for range addrs {
		if best = max(best, <-answers); best == gossip.KeyAccepted {
			cancel()
		}
	}
	return best
}

var errHasMembers = errors.New("this node is a member of another cluster, which it still reaches, so its key is " +
	"unchanged; to move it, run `heartbeat leave` while it is in that cluster, and then start it with the invitation; " +
	"the other hosts that `heartbeat members` lists here stay behind, unless you move them too")

func (a *agent) redeemAtStart(ctx context.Context, ring *gossip.Keyring) (*gossip.Keyring, error) {
	s := a.settings
	ring, err := a.redeem(ctx, s, s.Seeds, *s.Invitation, ring, func(seedRejects bool) (bool, error) {
		switch {
		case tryKey(ctx, savedAddrs(s.DataDir), s.Gossip.Cluster, ring) != gossip.KeyAccepted:
			return true, nil
		case seedRejects:
			return false, errHasMembers
		}
		a.log.Warn().Msg("no seed answers and this node still reaches its cluster, so the invitation is not used")
		return false, nil
	})
	if err != nil {
		return nil, &InvitationError{err}
	}
	a.settings = s.WithSavedCluster(readInvited(s.DataDir).Cluster)
	return ring, nil
}

// InvitationError means that the agent has not started, because it could not use its invitation.
type InvitationError struct{ error }

func (e *InvitationError) Unwrap() error { return e.error }

// savedAddrs returns some addresses of the last run's members, unless that run has left its cluster for good.
func savedAddrs(dataDir string) (addrs []netip.AddrPort) {
	const most = 64
	saved := readSavedMembers(dataDir)
	if saved.leftForGood() {
		return nil
	}
	for _, m := range slices.Concat(saved.Members, saved.Departed) {
		if addr, err := netip.ParseAddrPort(m.Addr); err == nil && len(addrs) < most {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// redeemWhileRunning implements httpapi.ServerConfig.Redeem. A node cannot change its cluster's name, so the agent
// starts another one for that.
func (a *agent) redeemWhileRunning(ctx context.Context, seeds []string, code gossip.InvitationCode) (restarts bool, err error) {
	a.keying.Lock()
	defer a.keying.Unlock()
	s := a.opts.Settings.WithSavedCluster(a.node.Info().Cluster)
	if err := s.CheckTakesInvitations(); err != nil {
		return false, err
	}
	_, err = a.redeem(ctx, s, seeds, code, a.node.Keyring(), func(bool) (bool, error) {
		if reachesMember(a.node.View()) {
			return false, errHasMembers
		}
		if info, err := os.Stat(a.dir.file("voter")); err == nil && info.Size() > 0 {
			return false, fmt.Errorf("this node has a voter's state, which must not enter another cluster, so its key is "+
				"unchanged; if it is a voter of that same cluster, restart the agent with --join and --invite; otherwise "+
				"stop it, remove %s, and then do so", a.dir.file("voter"))
		}
		return true, nil
	})
	if err != nil {
		return false, err
	}
	if s.WithSavedCluster(readInvited(s.DataDir).Cluster).Gossip.Cluster == s.Gossip.Cluster {
		return false, nil
	}
	select {
	case a.renamed <- struct{}{}:
	default:
	}
	return true, nil
}
