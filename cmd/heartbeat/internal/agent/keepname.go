package agent

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip"
	"heartbeat/gossip/diskfile/atomicfile"
)

// A recreated container has its old data directory under a new host name, and so does a clone of a machine image. Only
// the operator can tell them apart, with node.keep_name. Without it the agent starts as a new node and sets the state
// aside, and it takes that state back if it returns to the old name.

// NodeName returns the name under which an agent with these settings runs.
func NodeName(s *config.Settings) string {
	if !s.KeepName || s.DataDir == "" || s.Origin("node.name") != "default" {
		return s.Gossip.Name
	}
	return cmp.Or(SavedName(s.DataDir), s.Gossip.Name)
}

// SavedName returns the name of the node whose state is in a data directory, or "".
func SavedName(dataDir string) string {
	if last := lastIdentity(dataDir); len(last.Names) > 0 {
		return cmp.Or(last.Voter, last.Names[0].Node)
	}
	var owner storeHeader
	data, _ := readBounded(filepath.Join(dataDir, snapshotName), maxKeptBytes) // loading the file reports what is wrong
	_ = unseal(snapshotKind, snapshotVersion, data, &owner)                    // older releases wrote no identity
	return owner.Node
}

// nameRemedy tells how an agent gets a former name back.
type nameRemedy struct {
	node *gossip.Node
	// bySetting says that turning node.keep_name on would change the name. If it is on already, the next start must not
	// rename a running node by itself.
	bySetting bool
}

func newNameRemedy(node *gossip.Node, s *config.Settings) nameRemedy {
	return nameRemedy{node, !s.KeepName && s.Origin("node.name") == "default"}
}

// voter returns the value of identity.Voter.
func (r nameRemedy) voter() string {
	if !r.bySetting {
		return ""
	}
	return r.node.VoteSetAside()
}

func (r nameRemedy) problems() []gossip.Problem {
	voter := r.node.VoteSetAside()
	if voter == "" {
		return nil
	}
	setting := "node.name to " + voter
	if r.bySetting {
		setting = "node.keep_name to true"
	}
	return []gossip.Problem{{Code: "vote_set_aside", Args: map[string]string{"voter": voter, "setting": setting}}}
}

// reclaim calls use, which opens the file. If that is missing or rejected and the agent has returned to a former
// name, reclaim tries the files that were set aside, newest first. The file that one replaces stays as NAME.replaced.
func (f *stateFile) reclaim(use func() error) error {
	if f.lost == "" || f.lineage == nil || !f.lineage.returned {
		return use()
	}
	path, present := f.dir.file(f.name), f.isThere()
	var rejected error
	if present {
		rejected = use()
		if rejected == nil {
			return nil
		}
	}
	asides, _ := fs.Glob(os.DirFS(f.dir.path), f.name+".corrupt-*") // sorted; only a bad pattern fails
	if len(asides) == 0 || present && os.Rename(path, path+".replaced") != nil {
		return use()
	}
	for _, name := range slices.Backward(asides) {
		if os.Rename(f.dir.file(name), path) != nil {
			continue
		}
		if use() == nil {
			f.log.Info().Str("file", name).AnErr("sync", atomicfile.SyncDir(f.dir.path)).
				Msgf("restored %s that were set aside under another node name", f.content)
			return nil
		}
		if err := os.Rename(path, f.dir.file(name)); err != nil {
			return err
		}
	}
	if !present {
		return use()
	}
	return errors.Join(rejected, os.Rename(path+".replaced", path))
}
