package agent

import (
	"context"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"heartbeat/cmd/heartbeat/internal/base/wait"
	"heartbeat/gossip"
	"heartbeat/gossip/diskfile/atomicfile"
)

// lossCheckTime is how often the agent checks whether a loss was acknowledged, while there is one.
const lossCheckTime = 500 * time.Millisecond

// losses are the files with acknowledged changes that could not be restored. The set-aside file is the record of a
// loss, so the report survives a restart and ends when the operator removes that file.
type losses struct {
	files sync.Map // a loss by file name; status reads it instead of a disk that may hang
}

type loss struct {
	file    stateFile
	restore string // see stateFile.restoreAdvice
	inPlace bool   // it could not be set aside, so only this process knows of the loss
	// mended, if set, reports whether the loss has no effect at present.
	mended func() bool
}

// durableFiles hold acknowledged changes, and no agent removes them.
var durableFiles = []string{servicesName, "board", "tags", sessionsFile}

// filesSoFar returns the value of identity.Files. Only its caller changes that.
func (l *lineage) filesSoFar() []string {
	return slices.DeleteFunc(slices.Clone(durableFiles), func(name string) bool {
		f := stateFile{dir: l.file.dir, name: name}
		return !slices.Contains(l.now.Files, name) && !f.isThere()
	})
}

// markDeleted leaves a note for each file of the last run that is gone, under the name of a set-aside file.
func (l *lineage) markDeleted() {
	for _, name := range durableFiles {
		f := stateFile{dir: l.file.dir, name: name}
		if !slices.Contains(l.last.Files, name) || f.isThere() {
			continue
		}
		err := atomicfile.Write(asideName(f.dir.file(name)), []byte(name+" was deleted\n"), 0o600)
		if err != nil {
			l.now.Files = append(l.now.Files, name) // the next start tries again
		}
		l.file.log.Warn().Err(err).Str("file", f.dir.file(name)).Msg("a state file of the last run was deleted")
	}
}

// noteLoss reports a loss if this run or an earlier one has set the file aside.
func (f *stateFile) noteLoss() {
	if f.lost == "" || f.losses == nil {
		return
	}
	if found, _ := f.hasAside(); found {
		f.losses.files.LoadOrStore(f.name, loss{file: *f, restore: f.restoreAdvice()})
	}
}

func (f *stateFile) hasAside() (bool, error) {
	entries, err := os.ReadDir(f.dir.path)
	return slices.ContainsFunc(entries, func(e os.DirEntry) bool {
		return strings.HasPrefix(e.Name(), f.name+".corrupt-")
	}), err
}

// review forgets the acknowledged losses, and reports whether others may still be acknowledged.
func (l *losses) review() (pending bool) {
	for name, value := range l.files.Range {
		if one := value.(loss); !one.inPlace {
			if found, err := one.file.hasAside(); found || err != nil {
				pending = true
			} else {
				l.files.Delete(name)
			}
		}
	}
	return pending
}

// run can end with the last loss, because state is restored only at the start.
func (l *losses) run(ctx context.Context) {
	for ctx.Err() == nil && l.review() {
		wait.For(ctx, lossCheckTime)
	}
}

func (l *losses) problems() (found []gossip.Problem) {
	for _, value := range l.files.Range {
		one := value.(loss)
		if one.mended != nil && one.mended() {
			continue
		}
		f := &one.file
		args := map[string]string{"file": f.name, "lost": f.lost, "acknowledge": "restart the agent"}
		if one.restore != "" {
			args["restore"] = one.restore
		}
		if !one.inPlace {
			args["acknowledge"] = "remove " + f.dir.file(f.name) + ".corrupt-*"
		}
		found = append(found, gossip.Problem{Code: "state_lost", Args: args})
	}
	return found
}
