package render

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"heartbeat/gossip"
)

// pending records the unfinished steps of an update in a hidden file beside the target. It is saved before the target
// changes, and the file exists only while there are such steps.
type pending struct {
	path      string
	Unchecked *rollback `json:"unchecked,omitempty"`
	Reload    bool      `json:"reload"`
}

// rollback is the state to return to if the check fails.
type rollback struct {
	Existed bool   `json:"existed"`
	Content []byte `json:"content"`
	Reload  bool   `json:"reload"`
}

func readPending(target string) (*pending, error) {
	p := &pending{path: sibling(target, "pending")}
	data, err := os.ReadFile(p.path)
	if err == nil {
		err = json.Unmarshal(data, p)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("cannot read the record of an unfinished update: %w; check and reload %s by hand, then delete %s",
			err, target, p.path)
	}
	return p, nil
}

func (p *pending) save() error {
	if p.Unchecked == nil && !p.Reload {
		return remove(p.path)
	}
	data, err := json.Marshal(p)
	if err != nil {
		return err
	}
	return gossip.WriteFileAtomic(p.path, data, 0o600)
}

func (r *rollback) restore(path string) error {
	if !r.Existed {
		return remove(path)
	}
	previous, err := stage(path, r.Content)
	if err != nil {
		return err
	}
	defer os.Remove(previous)
	return errors.Join(rename(previous, path), syncParent(path))
}
