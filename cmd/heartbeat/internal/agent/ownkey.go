package agent

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/rs/zerolog"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip"
	"heartbeat/membership"
)

// tendOwnKeyring undoes what copying or mounting the data directory has done to the default keyring.
func tendOwnKeyring(s *config.Settings, log zerolog.Logger) error {
	if hasVolumeMode(s.KeyringPath) {
		_ = os.Chmod(s.KeyringPath, 0o600) // loading the file reports a failure
	}
	if !HasKeyOfImage(s.DataDir, NodeName(s)) {
		return nil
	}
	aside := replacedName(s.KeyringPath)
	err := os.Rename(s.KeyringPath, aside)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot set aside the key that was copied with data_dir: %w", err)
	}
	log.Info().Str("former_keyring", aside).Msg("data_dir is a copy from a node that had no other member, so its key is not used")
	return nil
}

// hasVolumeMode reports whether a private file has the permissions that Kubernetes adds for an fsGroup, to every file
// of a volume and each time that it mounts it.
func hasVolumeMode(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().Perm() == 0o660
}

// HasKeyOfImage reports whether a data directory is a copy whose key no cluster uses yet. All hosts from a machine
// image would have that key.
func HasKeyOfImage(dataDir, name string) bool {
	last := lastIdentity(dataDir)
	if last.Place == "" || WasMember(dataDir) || len(readInvited(dataDir).Redeemed) > 0 {
		return false
	}
	// A cloned disk may keep the machine's ID. It then shows only in a new name together with a new address.
	renamed := len(last.Names) > 0 && !differsByDomain(last.Names[0].Node, name)
	return last.Place != placeOf(dataDir) || (renamed && !isOnThisHost(last.Addr.Addr()))
}

// A node that has left its cluster keeps the key, because it may join again. But its first invitation makes it the
// founder of another cluster, whose hosts must not get the key of the former one.

func noteLeftKey(dataDir string, ring *gossip.Keyring) error {
	if !readSavedMembers(dataDir).leftForGood() { // an invited or cloned host has the key before it has met a member
		return nil
	}
	record := readInvited(dataDir)
	record.LeftKey = ring.List()[0].ID
	return record.save(dataDir)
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

// invite implements httpapi.ServerConfig.Invite.
func (a *agent) invite(uses int, life time.Duration) (gossip.Invitation, error) {
	s, ring := a.opts.Settings, a.node.Keyring()
	founds := s.OwnKeyring && len(a.known) == 0 && !hasMetMember(a.node.View())
	if !founds {
		return a.node.Invite(uses, life)
	}
	a.keying.Lock()
	defer a.keying.Unlock()
	if readInvited(s.DataDir).LeftKey == ring.List()[0].ID {
		key, _ := gossip.GenerateKey(256) // the size is valid
		next, err := gossip.NewKeyring(key)
		if err == nil {
			_, err = a.installKey(ring, next)
		}
		if err != nil {
			return gossip.Invitation{}, fmt.Errorf("cannot replace the key of the cluster that this node has left: %w", err)
		}
	}
	return a.node.Invite(uses, life)
}
