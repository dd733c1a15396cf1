package agent

import (
	"context"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"time"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip"
	"heartbeat/membership"
)

// A host that has run `heartbeat leave` and starts without seeds may be back from maintenance, or be the founder of
// another cluster. Both look the same, so it keeps its key, and members that have it as a seed take it back. But it
// gives that key to no other host until the operator has had it join: that could merge two clusters.

// noteLeftKey runs at the start. The rule holds for this run even if the record cannot be saved.
func (a *agent) noteLeftKey(ring *gossip.Keyring) error {
	s := a.settings
	record := readInvited(s.DataDir)
	a.leftKey = record.LeftKey
	// An invited or cloned host has the key before it has met a member.
	left := readSavedMembers(s.DataDir).leftForGood() || leftWithKey(a.formerDir, ring)
	if !left || s.Leave.Rejoin == config.RejoinAlways {
		return nil
	}
	a.leftKey = ring.List()[0].ID
	record.LeftKey = a.leftKey
	return record.save(s.DataDir)
}

// leftWithKey reports whether the host has left the cluster of that key under another name.
func leftWithKey(formerDir string, ring *gossip.Keyring) bool {
	if !readSavedMembers(formerDir).leftForGood() {
		return false
	}
	former, err := gossip.LoadKeyring(filepath.Join(formerDir, config.OwnKeyringName))
	return err == nil && former.List()[0].ID == ring.List()[0].ID
}

func (a *agent) hasLeftKey() bool {
	a.keying.Lock()
	defer a.keying.Unlock()
	return a.leftKey != ""
}

// noteRejoined follows a join through the seeds and the saved members. Only a seed shows what the operator wants: a
// founder that is its own seed reaches the members that have taken it back through its saved list.
func (a *agent) noteRejoined(ctx context.Context, seeds []string, result gossip.JoinResult) {
	s := a.opts.Settings
	if len(seeds) == 0 || !a.hasLeftKey() {
		return
	}
	seedAddrs, _ := SeedAddrs(ctx, seeds, s.Gossip.Port) // after a failed lookup, `heartbeat join` remains
	isSeed := func(joined string) bool {
		addr, _ := netip.ParseAddrPort(joined)
		isSaved := slices.ContainsFunc(a.known, func(m membership.Member) bool { return m.Addr == addr })
		return !isSaved || slices.Contains(seedAddrs, addr)
	}
	if slices.ContainsFunc(result.Joined, isSeed) {
		a.noteJoined(result)
	}
}

// noteJoined follows a join through addresses that the operator has given.
func (a *agent) noteJoined(result gossip.JoinResult) {
	if len(result.Joined) == 0 {
		return
	}
	a.keying.Lock()
	defer a.keying.Unlock()
	if err := a.forgetLeftKey(); err != nil {
		a.log.Warn().Err(err).Msg("before this node invites a host, run `heartbeat join` again")
	}
}

func (a *agent) forgetLeftKey() error {
	if a.leftKey == "" {
		return nil
	}
	record := readInvited(a.opts.Settings.DataDir)
	record.LeftKey = ""
	if err := record.save(a.opts.Settings.DataDir); err != nil {
		return err
	}
	a.leftKey = ""
	return nil
}

// invite implements httpapi.ServerConfig.Invite.
func (a *agent) invite(uses int, life time.Duration) (gossip.Invitation, error) {
	if err := a.withholdLeftKey(); err != nil {
		return gossip.Invitation{}, err
	}
	return a.node.Invite(uses, life)
}

// withholdLeftKey makes a node that has stayed alone the founder of a new cluster, and fails if it was taken back.
func (a *agent) withholdLeftKey() error {
	a.keying.Lock()
	defer a.keying.Unlock()
	dataDir, ring := a.opts.Settings.DataDir, a.node.Keyring()
	if a.leftKey == "" {
		return nil
	}
	if a.expectsMember() {
		return fmt.Errorf("this node ran `heartbeat leave`, and its former cluster has taken it back. To found another, run "+
			"`heartbeat leave`, empty %s and start the agent. To add hosts to the former one, first run `heartbeat join "+
			"ADDRESS` here with a member, or else", dataDir) // the API adds that another member can invite
	}
	if a.leftKey == ring.List()[0].ID {
		key, _ := gossip.GenerateKey(256) // the size is valid
		next, err := gossip.NewKeyring(key)
		if err == nil {
			_, err = a.installKey(ring, next)
		}
		if err != nil {
			return fmt.Errorf("cannot replace the key of the cluster that this node has left: %w", err)
		}
	}
	return a.forgetLeftKey()
}

// expectsMember reports whether the node has met a member since its leave that has not left for good.
func (a *agent) expectsMember() bool {
	view := a.node.View()
	stays := func(m membership.Member) bool { return m.State != membership.Left || m.Stopped() }
	if hasMetMember(view) {
		for m := range view.All() {
			if !m.Local && stays(m) {
				return true
			}
		}
	}
	return slices.ContainsFunc(a.known, func(saved membership.Member) bool {
		now, listed := view.Member(saved.Name)
		return (listed && stays(now)) || (!listed && stays(saved))
	})
}

// hasMetMember ignores the records that the node has restored from its last run, which have no incarnation.
func hasMetMember(view *membership.View) bool {
	for m := range view.All() {
		if !m.Local && m.Incarnation > 0 {
			return true
		}
	}
	return reachesMember(view)
}
