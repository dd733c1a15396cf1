package agent

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/rs/zerolog"

	"heartbeat/cmd/heartbeat/internal/config"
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
