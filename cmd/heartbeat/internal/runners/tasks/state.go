package tasks

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"heartbeat/gossip/diskfile/atomicfile"
)

// A hook's process may run as another user, so the runner stores its state: one line, which the runner never parses.
// The process gets the last one on standard input, and writes new ones to stateFD.

const (
	stateFD = 4
	// stateVariable tells the process that stateFD is open. A runner that was started before an upgrade does not set
	// it.
	stateVariable = "TASK_STATE"
	stateSuffix   = ".hook"
)

// StateDir returns the default directory for the state of the runner with that control socket.
func StateDir(control string) string {
	if control == DefaultControl {
		return DefaultStateDir
	}
	return control + ".state" // two runners must not share one
}

// OpenState is called by a task's process. It returns the state of the last process, and a function that replaces it.
// That is nil if the runner stores none.
func OpenState(stdin io.Reader) (state []byte, save func([]byte)) {
	if os.Getenv(stateVariable) == "" {
		return nil, nil
	}
	_ = os.Unsetenv(stateVariable) // it is not for the task's own command
	state, _ = io.ReadAll(stdin)   // the process rejects a partial one
	pipe, last := inherited(stateFD), state
	return state, func(next []byte) {
		if !bytes.Equal(next, last) {
			last = next
			_, _ = fmt.Fprintf(pipe, "%s\n", next) // fails only if the runner is gone
		}
	}
}

func (o *Options) statePath(name string) string { return filepath.Join(o.StateDir, name+stateSuffix) }

// loadState returns nil for a new hook.
func (o *Options) loadState(name string) ([]byte, error) {
	state, err := readTrusted(o.statePath(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return state, err
}

func (o *Options) storeState(name string, state []byte) error {
	if len(state) > maxFileSize {
		return fmt.Errorf("it has over %d bytes", maxFileSize)
	}
	if err := os.MkdirAll(o.StateDir, 0o700); err != nil {
		return err
	}
	if _, _, err := trusted(o.StateDir); err != nil {
		return err
	}
	path := o.statePath(name)
	// Write follows a link, which a former owner of the directory may have left.
	if info, err := os.Lstat(path); err == nil && info.Mode()&fs.ModeSymlink != 0 {
		return fmt.Errorf("%s is a symbolic link: remove it", path)
	}
	return atomicfile.Write(path, state, 0o600)
}

// dropStates removes the state of hooks that are no longer declared, so that a later hook of that name starts afresh.
func (o *Options) dropStates(declared func(name string) bool) {
	if _, _, err := trusted(o.StateDir); o.StateDir == "" || err != nil {
		return
	}
	files, _ := os.ReadDir(o.StateDir) // storeState reports a broken directory
	for _, file := range files {
		if name, isState := strings.CutSuffix(file.Name(), stateSuffix); isState && !declared(name) {
			_ = os.Remove(o.statePath(name)) // the next reload tries again
		}
	}
}

// statePipe returns a pipe whose lines replace the stored state of a hook, and calls stored with each result. A slow
// disk skips lines, and does not block the hook.
func (o *Options) statePipe(readers *sync.WaitGroup, name string, stored func(error)) (*os.File, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	latest := make(chan []byte, 1)
	readers.Go(func() {
		defer close(latest)
		defer r.Close()
		var line []byte
		for lines := bufio.NewReader(r); ; {
			part, err := lines.ReadSlice('\n')
			if len(line) <= maxFileSize {
				line = append(line, part...)
			}
			if errors.Is(err, bufio.ErrBufferFull) {
				continue
			}
			if err != nil { // a partial line is from a process that was killed
				return
			}
			select {
			case <-latest:
			default:
			}
			latest <- bytes.TrimSuffix(line, []byte("\n"))
			line = nil
		}
	})
	readers.Go(func() {
		var state []byte
		var retry <-chan time.Time
		for {
			select {
			case <-retry:
			case next, more := <-latest:
				if !more {
					return
				}
				state = next
			}
			err := o.storeState(name, state)
			stored(err)
			retry = nil
			if err != nil {
				retry = time.After(reportEvery)
			}
		}
	})
	return w, nil
}
