package agent

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"heartbeat/cmd/heartbeat/internal/base/safepath"
	"heartbeat/cmd/heartbeat/internal/base/wait"
	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip"
	"heartbeat/membership"
)

// One user's agents on a host are neighbors. They can read each other's files, so they need no invitation: an agent
// that has never had a member takes the key of the neighbor at its seed.
//
// Each running agent holds a locked file in the directory "running", with its address and the path of its keyring. The
// lock ends with the process, so a file outlives no agent unnoticed. Another lock covers an agent's start from its
// choice of a key to its own file. Agents that start at once, and are each other's seeds, therefore generate one key.
//
// All of this is a convenience, so failures are ignored. The agent then reports that its seed has another key.

const (
	neighborPoll = 20 * time.Millisecond
	// neighborGrace is for a seed that starts at the same time. One that is later costs a key that is replaced.
	neighborGrace = time.Second
	// neighborLockTime keeps a paused agent from holding up the start of others.
	neighborLockTime = 10 * time.Second
)

// neighbor is the content of an agent's file.
type neighbor struct {
	Network string         `json:"network"`
	Bind    netip.AddrPort `json:"bind"`
	Keyring string         `json:"keyring"`
	// Own says that the keyring is the default one. A file that the operator has given is never copied.
	Own bool `json:"own"`
	// Cluster is the name that has come with the key. It is empty if a setting has the name.
	Cluster string `json:"cluster,omitempty"`
}

// isAt takes an address of this host.
func (n neighbor) isAt(addr netip.AddrPort) bool {
	return n.Bind == addr || (n.Bind.Addr().IsUnspecified() && n.Bind.Port() == addr.Port())
}

// thisNetwork tells apart the hosts and containers that share a home directory.
func thisNetwork() string {
	boot, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	namespace, err := os.Readlink("/proc/self/ns/net")
	if err != nil { // not Linux
		namespace, _ = os.Hostname()
	}
	return strings.TrimSpace(string(boot)) + " " + namespace
}

// neighbors is an agent's access to the directory. Its zero value finds and publishes nothing.
type neighbors struct {
	dir      string
	starting *os.File // locked, or nil
	own      *os.File // likewise
	ownPath  string
}

func neighborsOf(s *config.Settings) neighbors {
	if s.StateDir == "" {
		return neighbors{}
	}
	return neighbors{dir: filepath.Join(s.StateDir, "running")}
}

func (n *neighbors) lock(ctx context.Context) {
	if n.dir == "" || makeDir(n.dir) != nil {
		return
	}
	f, err := os.OpenFile(filepath.Join(n.dir, ".lock"), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return
	}
	n.starting = f
	ctx, cancel := context.WithTimeout(ctx, neighborLockTime)
	defer cancel()
	for errors.Is(lockFile(f), syscall.EWOULDBLOCK) && wait.For(ctx, neighborPoll) {
	}
}

func (n *neighbors) unlock() {
	_ = n.starting.Close() // it may be nil
	n.starting = nil
}

// publish shows this agent to the others until withdraw.
func (n *neighbors) publish(s *config.Settings, node *gossip.Node) {
	if n.dir == "" || s.KeyringPath == "" || makeDir(n.dir) != nil {
		return
	}
	n.list() // removes the files of agents that have crashed
	self := neighbor{Network: thisNetwork(), Own: s.OwnKeyring}
	if s.Origin("cluster.name") == "default" {
		self.Cluster = s.Gossip.Cluster
	}
	self.Bind, _ = netip.ParseAddrPort(node.Info().Bind)
	self.Keyring, _ = filepath.Abs(s.KeyringPath)
	f, err := os.CreateTemp(n.dir, ".new")
	if err != nil {
		return
	}
	n.own, n.ownPath = f, filepath.Join(n.dir, rand.Text()+".json")
	if lockFile(f) != nil || json.NewEncoder(f).Encode(self) != nil || os.Rename(f.Name(), n.ownPath) != nil {
		_ = os.Remove(f.Name())
	}
}

func (n *neighbors) withdraw() {
	if n.own != nil {
		_ = os.Remove(n.ownPath)
		_ = n.own.Close()
	}
}

// list returns the other running agents in this network namespace.
func (n *neighbors) list() (found []neighbor) {
	if n.dir == "" {
		return nil
	}
	entries, _ := os.ReadDir(n.dir)
	for _, entry := range entries {
		path := filepath.Join(n.dir, entry.Name())
		if !entry.Type().IsRegular() || filepath.Ext(path) != ".json" || path == n.ownPath {
			continue
		}
		if one, running := readNeighbor(path); running && one.Network == thisNetwork() {
			found = append(found, one)
		}
	}
	return found
}

func readNeighbor(path string) (one neighbor, running bool) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return one, false
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !safepath.Ours(info) {
		return one, false
	}
	if lockFile(f) == nil {
		_ = os.Remove(path)
		return one, false
	}
	return one, json.NewDecoder(f).Decode(&one) == nil
}

// keyOfSeed returns the keys of a neighbor at one of the local seeds, unless one of them has the primary key of own.
func (n *neighbors) keyOfSeed(seeds []netip.AddrPort, own *gossip.Keyring) (theirs *gossip.Keyring) {
	running := n.list()
	for _, seed := range slices.Backward(seeds) { // the first seed decides
		i := slices.IndexFunc(running, func(one neighbor) bool { return one.Own && one.isAt(seed) })
		if i < 0 || checkKeyringOwner(running[i].Keyring) != nil {
			continue
		}
		ring, err := gossip.LoadKeyring(running[i].Keyring)
		if err != nil {
			continue
		}
		if own != nil && ring.List()[0] == own.List()[0] {
			return nil
		}
		theirs = ring
	}
	return theirs
}

// takeNeighborsCluster saves the cluster's name that an invitation has given to the neighbor at a seed.
func (a *agent) takeNeighborsCluster(seeds []netip.AddrPort) error {
	record := readInvited(a.settings.DataDir)
	for _, one := range a.neighbors.list() {
		if one.Own && one.Cluster != "" && one.Cluster != record.Cluster && slices.ContainsFunc(seeds, one.isAt) {
			record.Cluster = one.Cluster
			a.settings = a.settings.WithSavedCluster(one.Cluster)
			return record.save(a.settings.DataDir)
		}
	}
	return nil
}

// awaitSeed returns the local seeds. An agent without a key that is not one of them first gives them a moment to start.
func (n *neighbors) awaitSeed(ctx context.Context, s *config.Settings, own *gossip.Keyring) []netip.AddrPort {
	seeds := localSeeds(ctx, s.Seeds, s.Gossip.Port)
	bind, err := netip.ParseAddr(s.Gossip.Bind)
	if err != nil { // an interface
		bind = netip.IPv4Unspecified()
	}
	self := neighbor{Bind: netip.AddrPortFrom(bind, uint16(s.Gossip.Port))}
	if own != nil || n.dir == "" || len(seeds) == 0 || slices.ContainsFunc(seeds, self.isAt) {
		return seeds
	}
	ctx, cancel := context.WithTimeout(ctx, neighborGrace)
	defer cancel()
	isSeed := func(one neighbor) bool { return slices.ContainsFunc(seeds, one.isAt) }
	for !slices.ContainsFunc(n.list(), isSeed) && wait.For(ctx, neighborPoll) {
	}
	return seeds
}

func localSeeds(ctx context.Context, seeds []string, ownPort int) []netip.AddrPort {
	// Names of this host resolve at once, and a dead name server must not delay the start.
	ctx, cancel := context.WithTimeout(ctx, neighborGrace)
	defer cancel()
	addrs, _ := SeedAddrs(ctx, seeds, ownPort) // the join reports a seed without an address
	return slices.DeleteFunc(addrs, func(addr netip.AddrPort) bool { return !isOnThisHost(addr.Addr()) })
}

// mayTakeNeighborsKey reports whether the agent has no key, or only one that it has generated and never used.
func mayTakeNeighborsKey(s *config.Settings) bool {
	return s.OwnKeyring && !WasMember(s.DataDir) && len(readInvited(s.DataDir).Redeemed) == 0
}

// neighborsKey returns the key that a start with these settings would take from a neighbor, or nil.
func neighborsKey(ctx context.Context, s *config.Settings) *gossip.Keyring {
	if !mayTakeNeighborsKey(s) {
		return nil
	}
	n := neighborsOf(s)
	return n.keyOfSeed(localSeeds(ctx, s.Seeds, s.Gossip.Port), nil)
}

// NeighborAt reports whether a new agent would get its key from a running agent at one of the seeds.
func NeighborAt(ctx context.Context, s *config.Settings, seeds []string) bool {
	n := neighborsOf(s)
	return n.keyOfSeed(localSeeds(ctx, seeds, s.Gossip.Port), nil) != nil
}

// takeNeighborsKey replaces the key of a running agent, and reports whether it could still need to.
func (a *agent) takeNeighborsKey(ctx context.Context, seeds []netip.AddrPort) (mayLater bool) {
	a.keying.Lock()
	defer a.keying.Unlock()
	if len(seeds) == 0 || a.node.View().Len() > 1 || !mayTakeNeighborsKey(a.opts.Settings) {
		return false
	}
	own := a.node.Keyring()
	if a.neighbors.keyOfSeed(seeds, own) == nil {
		return true
	}
	a.neighbors.lock(ctx) // that agent may be taking this one's key
	defer a.neighbors.unlock()
	theirs := a.neighbors.keyOfSeed(seeds, own)
	if theirs == nil {
		return true
	}
	if _, err := a.installKey(own, theirs); err != nil {
		a.log.Error().Err(err).Msg("cannot take the key of the agent at the seed")
		return false
	}
	return true
}

// followLocalSeeds is for a seed that starts after this agent. It ends the backoff that the wrong key has caused.
func (a *agent) followLocalSeeds(ctx context.Context, seeds []string) {
	if a.neighbors.dir == "" || !mayTakeNeighborsKey(a.opts.Settings) {
		return
	}
	local := a.withoutSelf(localSeeds(ctx, seeds, a.opts.Settings.Gossip.Port))
	before := a.node.Keyring().List()
	for a.takeNeighborsKey(ctx, local) {
		if now := a.node.Keyring().List(); !slices.Equal(now, before) {
			before = now
			_, _ = a.node.Join(ctx, seeds) // the agent's own attempts report a failure
		}
		if !wait.For(ctx, neighborGrace/2) {
			return
		}
	}
}

// reachesMember reports whether the node has another member that may be running.
func reachesMember(view *membership.View) bool {
	return view.Count(membership.Alive)+view.Count(membership.Suspect) > 1
}
