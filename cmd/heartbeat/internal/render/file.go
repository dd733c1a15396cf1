package render

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"heartbeat/cmd/heartbeat/internal/offspring"
	"heartbeat/gossip"
)

// File is a file that another program reads.
type File struct {
	Path string
	// Check is the command that says whether the program would take the file, which has been written by then; empty: nobody does.
	Check []string
	// Then is the command that has the program read it; empty: it does so by itself.
	Then []string
	// Limit is how long each of them may take.
	Limit time.Duration

	untold bool // the file has changed, and Then has not succeeded since
}

// Replace gives the file a new content, and has it read. It says whether anything was done. When the check refuses the file, the old one is put back. When only the last
// command fails the new one stays, and the next call runs that again.
func (f *File) Replace(ctx context.Context, content []byte) (done bool, err error) {
	old, err := os.ReadFile(f.Path)
	isNew := errors.Is(err, fs.ErrNotExist)
	if err != nil && !isNew {
		return false, err
	}
	if isNew || !bytes.Equal(old, content) {
		if err := f.write(ctx, old, isNew, content); err != nil {
			return false, err
		}
		f.untold = true
	}
	if !f.untold {
		return false, nil
	}
	if err := f.run(ctx, f.Then); err != nil {
		return false, fmt.Errorf("%s is written, but nobody has read it: %w", f.Path, err)
	}
	f.untold = false
	return true, nil
}

func (f *File) write(ctx context.Context, old []byte, isNew bool, content []byte) error {
	mode := fs.FileMode(0o644)
	if info, err := os.Stat(f.Path); err == nil {
		mode = info.Mode().Perm()
	}
	refused := gossip.WriteFileAtomic(f.Path, content, mode)
	if refused == nil {
		refused = f.run(ctx, f.Check)
	} else if now, err := os.ReadFile(f.Path); err != nil || !bytes.Equal(now, content) {
		return refused // nothing to undo; only a failed directory sync leaves the new content in place
	}
	if refused == nil {
		return nil
	}
	back := func() error { return gossip.WriteFileAtomic(f.Path, old, mode) }
	if isNew {
		back = func() error { return errors.Join(os.Remove(f.Path), gossip.SyncDir(filepath.Dir(f.Path))) }
	}
	if err := back(); err != nil {
		return fmt.Errorf("%s was refused, and stays all the same: %w; %w", f.Path, err, refused)
	}
	return fmt.Errorf("%s stays as it was, for its new content was refused: %w", f.Path, refused)
}

// maxShown bounds what is shown of a command's output, from its end.
const maxShown = 2000

func (f *File) run(ctx context.Context, command []string) error {
	if len(command) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, f.Limit, fmt.Errorf("it took longer than %v and was ended", f.Limit))
	defer cancel()
	var out bytes.Buffer
	cmd := offspring.Command(ctx, time.Second, command[0], command[1:]...)
	cmd.Stdout, cmd.Stderr = &out, &out
	err := cmd.Run(ctx)
	if err == nil {
		return nil
	}
	text := strings.TrimSpace(out.String())
	return fmt.Errorf("%s: %w\n%s", strings.Join(command, " "), err, text[max(0, len(text)-maxShown):])
}
