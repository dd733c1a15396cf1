package render

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"heartbeat/cmd/heartbeat/internal/base/childproc"
	"heartbeat/cmd/heartbeat/internal/base/safepath"
)

// CandidateArg stands for the path of the candidate file in File.Validate.
const CandidateArg = "{}"

// File is a file that another program reads. All commands are optional.
type File struct {
	Path     string
	Validate []string      // tests a candidate before it replaces the file
	Check    []string      // tests the file in place; if it fails, the previous content is restored
	Then     []string      // reloads the program
	Limit    time.Duration // timeout of each command
}

// Replace updates the file and reloads its reader, and finishes whatever an earlier call or process left undone.
// It reports whether there was anything to do.
func (f *File) Replace(ctx context.Context, content []byte) (done bool, err error) {
	target, err := openTarget(f.Path)
	if err != nil {
		return false, err
	}
	defer target.Close()
	todo, err := readPending(target)
	if err != nil {
		return false, err
	}
	done, err = f.install(ctx, target, content, todo)
	// Each step runs even if the new content was rejected: it may be owed for the content that is in place.
	if todo.Unchecked != nil {
		done, err = true, errors.Join(err, f.check(ctx, target, todo))
	}
	if todo.Reload && todo.Unchecked == nil && len(f.Then) > 0 {
		done, err = true, errors.Join(err, f.reload(ctx, todo))
	}
	return done && err == nil, err
}

// Has reports whether the file has this content.
func (f *File) Has(content []byte) bool {
	target, err := openTarget(f.Path)
	if err != nil {
		return false
	}
	defer target.Close()
	found, err := target.Read()
	return err == nil && bytes.Equal(found, content)
}

// install puts changed content in place, after recording what must follow.
func (f *File) install(ctx context.Context, target *safepath.File, content []byte, todo *pending) (changed bool, err error) {
	old, err := target.Read()
	existed := !errors.Is(err, fs.ErrNotExist)
	if existed && (err != nil || bytes.Equal(old, content)) {
		return false, err
	}
	candidate, err := stage(target, content)
	if err != nil {
		return false, err
	}
	defer candidate.Remove()
	var validate []string
	for _, arg := range f.Validate {
		validate = append(validate, strings.ReplaceAll(arg, CandidateArg, candidate.Path))
	}
	if err := f.run(ctx, validate); err != nil {
		return false, fmt.Errorf("%s is unchanged because the new content failed validation: %w", f.Path, err)
	}
	before := *todo
	if len(f.Check) > 0 && todo.Unchecked == nil {
		todo.Unchecked = &rollback{Existed: existed, Content: old, Reload: todo.Reload}
	}
	todo.Reload = todo.Reload || len(f.Then) > 0
	if err = todo.save(); err == nil {
		err = rename(candidate, target)
	}
	if err != nil {
		*todo = before
		_ = todo.save() // a leftover record only costs one more check and reload
		return false, err
	}
	return true, target.SyncDir()
}

func (f *File) check(ctx context.Context, target *safepath.File, todo *pending) error {
	err := f.run(ctx, f.Check)
	if err != nil {
		if failed := todo.Unchecked.restore(target); failed != nil {
			return fmt.Errorf("%s failed its check, and restoring the previous content failed: %w; %w", f.Path, failed, err)
		}
		err = fmt.Errorf("%s was restored because the new content failed its check: %w", f.Path, err)
		todo.Reload = todo.Unchecked.Reload
	}
	todo.Unchecked = nil
	return errors.Join(err, todo.save())
}

func (f *File) reload(ctx context.Context, todo *pending) error {
	if err := f.run(ctx, f.Then); err != nil {
		return fmt.Errorf("%s was written, but the reload failed and is still pending: %w", f.Path, err)
	}
	todo.Reload = false
	return todo.save()
}

func (f *File) run(ctx context.Context, command []string) error {
	if len(command) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, f.Limit, fmt.Errorf("timed out after %v (--limit)", f.Limit))
	defer cancel()
	var out tail
	cmd := childproc.Command(ctx, time.Second, command[0], command[1:]...)
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Run(ctx); err != nil {
		return fmt.Errorf("%s: %w%s", strings.Join(command, " "), err, strings.TrimRight("\n"+string(out), " \r\n"))
	}
	return nil
}

// tail keeps the last maxShown bytes of a command's output.
type tail []byte

const maxShown = 2000

func (t *tail) Write(p []byte) (int, error) {
	all := append(*t, p...)
	*t = all[max(0, len(all)-maxShown):]
	return len(p), nil
}
