package render

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"heartbeat/cmd/heartbeat/internal/base/safepath"
)

// pending records the unfinished steps of an update in a hidden file beside the target. It is saved before the target
// changes, and the file exists only while there are such steps.
type pending struct {
	file      *safepath.File
	Unchecked *rollback `json:"unchecked,omitempty"`
	Reload    bool      `json:"reload"`
}

// rollback is the state to return to if the check fails.
type rollback struct {
	Existed bool   `json:"existed"`
	Content []byte `json:"content"`
	Reload  bool   `json:"reload"`
}

func readPending(target *safepath.File) (*pending, error) {
	p := &pending{file: target.Sibling(hidden(target, "pending"))}
	in, info, err := p.file.Open()
	if err == nil {
		defer in.Close()
		if safepath.Ours(info) {
			err = json.NewDecoder(in).Decode(p)
		} else { // its author could choose the content that a failed check restores
			err = errors.New("it belongs to another user")
		}
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("cannot read the record of an unfinished update: %w; check and reload %s by hand, then delete %s",
			err, target.Path, p.file.Path)
	}
	return p, nil
}

func (p *pending) save() error {
	if p.Unchecked == nil && !p.Reload {
		return remove(p.file)
	}
	data, err := json.Marshal(p)
	if err != nil {
		return err
	}
	return p.file.Write(data, 0o600)
}

func (r *rollback) restore(target *safepath.File) error {
	if !r.Existed {
		return remove(target)
	}
	previous, err := stage(target, r.Content)
	if err != nil {
		return err
	}
	defer previous.Remove()
	return errors.Join(rename(previous, target), target.SyncDir())
}
