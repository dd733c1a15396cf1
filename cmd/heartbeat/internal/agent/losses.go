package agent

import (
	"context"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"heartbeat/gossip"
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
	inPlace bool // it could not be set aside, so only this process knows of the loss
}

// noteLoss reports a loss if this run or an earlier one has set the file aside.
func (f *stateFile) noteLoss() {
	if f.lost == "" || f.losses == nil {
		return
	}
	if found, _ := f.hasAside(); found {
		f.losses.files.LoadOrStore(f.name, loss{file: *f})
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
		pause(ctx, lossCheckTime)
	}
}

func (l *losses) problems() (found []gossip.Problem) {
	for _, value := range l.files.Range {
		one := value.(loss)
		f := &one.file
		args := map[string]string{"file": f.name, "lost": f.lost, "acknowledge": "restart the agent"}
		if !one.inPlace {
			args["acknowledge"] = "remove " + f.dir.file(f.name) + ".corrupt-*"
		}
		found = append(found, gossip.Problem{Code: "state_lost", Args: args})
	}
	return found
}
