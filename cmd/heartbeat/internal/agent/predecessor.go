package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"heartbeat/cmd/heartbeat/internal/base/machine"
	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/cmd/heartbeat/internal/discovery/services"
	"heartbeat/gossip/diskfile/atomicfile"
)

// The default data directory follows the node's name, so a node that gets another name starts in an empty one. Nothing
// shows whether it is the same node or the founder of another cluster. It therefore takes no state for its own, but
// gets copies of the files that hold acknowledged changes. Loading them reports what is lost, as for any other node's.
// A node that returns to an earlier name has files of its own, so its copies are set aside at once.

// Saved implements config.Sources.Saved.
func Saved(dataDir string) config.Saved {
	last := lastIdentity(dataDir)
	if host := lockingHost(dataDir); host != "" && host != machine.Name() && SavedName(dataDir) == "" {
		return config.Saved{Node: host, Elsewhere: true} // its agent is starting, or waits for its invitation's issuer
	}
	moved := last.Place != placeOf(dataDir) || !isOnThisHost(last.Addr.Addr())
	return config.Saved{Node: SavedName(dataDir), Cluster: readInvited(dataDir).Cluster, Elsewhere: last.Place != "" && moved}
}

// predecessor returns the directory of the stopped node that this one replaces, and whether that ran on this machine.
// A node that ran before this one's last run does not count.
func predecessor(s *config.Settings) (dir string, here bool) {
	namedAfterHost := s.Origin("node.name") == "default"
	latest, _ := os.Stat(filepath.Join(s.DataDir, identityKind)) // nil before the first run
	for _, other := range s.DefaultDataDirs() {
		last := lastIdentity(other)
		sameMachine := last.Place == placeOf(other)
		sameAddress := sameMachine && int(last.Addr.Port()) == s.Gossip.Port && s.MayAdvertise(last.Addr.Addr()) &&
			isOnThisHost(last.Addr.Addr())
		ofHost := namedAfterHost && other == s.StateDir // a host with a new name and address, or a machine image
		info, err := os.Stat(filepath.Join(other, identityKind))
		if err != nil || (!sameAddress && !ofHost) || Running(other) {
			continue
		}
		if latest == nil || info.ModTime().After(latest.ModTime()) {
			dir, here, latest = other, sameMachine, info
		}
	}
	return dir, here
}

// succeedPredecessor prepares a default data directory.
func (a *agent) succeedPredecessor(ctx context.Context) error {
	s := a.settings
	if !s.DefaultDataDir {
		return nil
	}
	former, here := predecessor(s)
	firstRun := isMissing(a.dir.file(identityKind))
	if here {
		a.formerDir = former
		a.log.Warn().Str("former_data_dir", former).Str("former_name", SavedName(former)).
			Msg("another node has run here; if this is that node under a new name, set data_dir to its directory to keep its state")
		if err := a.copyChanges(former, firstRun); err != nil {
			return err
		}
	}
	if former == "" || !firstRun {
		return nil
	}
	var names []string
	// An agent with a seed on another host founds no cluster, so it cannot give a second one the same key.
	_, joins := remoteSeed(ctx, s)
	newCode := s.Invitation != nil && !slices.Contains(readInvited(former).Redeemed, s.Invitation.ID())
	switch {
	case !s.OwnKeyring || !WasMember(former) || newCode:
	case joins:
		names = append(names, invitedKind, config.OwnKeyringName)
	case here && len(s.Seeds) == 0:
		note := fmt.Sprintf("the members and the key of the node's former name are in %s\n", former)
		if err := atomicfile.Write(asideName(a.dir.file(snapshotName)), []byte(note), 0o600); err != nil {
			return dataDirError(s.DataDir, err)
		}
	}
	for _, name := range names {
		if err := copyFormerFile(filepath.Join(former, name), a.dir.file(name)); err != nil {
			return err
		}
	}
	a.settings = s.WithSavedCluster(readInvited(s.DataDir).Cluster)
	return nil
}

// copyChanges copies the files with the predecessor's acknowledged changes, and its records of earlier losses, which
// stay a problem until the operator acknowledges them.
func (a *agent) copyChanges(former string, firstRun bool) (err error) {
	for _, name := range []string{servicesName, "board", "tags"} {
		switch path := filepath.Join(former, name); {
		case firstRun:
			err = errors.Join(err, copyFormerFile(path, a.dir.file(name)))
		case hasClientChanges(path):
			err = errors.Join(err, copyFormerFile(path, asideName(a.dir.file(name))))
		}
		asides, _ := fs.Glob(os.DirFS(former), name+".corrupt-*") // only a bad pattern fails
		for _, aside := range asides {
			err = errors.Join(err, copyFormerFile(filepath.Join(former, aside), a.dir.file(aside)))
		}
	}
	return err
}

// hasClientChanges reports whether another node's state file may have changes that a client has made.
func hasClientChanges(path string) bool {
	name := filepath.Base(path)
	data, _ := readBounded(path, maxKeptBytes) // an unreadable file counts as damaged
	if name == servicesName {
		var kept services.Kept
		return unseal(servicesKind, servicesVersion, data, &kept) != nil || kept.HasClientChanges()
	}
	_, _, err := (&storeFile{name: name}).decode(data)
	foreign, intact := errors.AsType[foreignError](err)
	return !intact || foreign.acknowledged
}

// copyFormerFile does nothing if the source is missing or the target exists.
func copyFormerFile(source, target string) error {
	data, err := readBounded(source, maxKeptBytes)
	if err == nil {
		err = atomicfile.Create(target, data, 0o600)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("cannot copy the state of this node's former name: %w", err)
	}
	return nil
}
