package election

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"heartbeat/gossip/diskfile/atomicfile"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/election/lead"
)

// When two clusters meet, one group of voters displaces the other. That may be an accident, and the displaced voters
// have the only copies of their eligible sets and job records. So each renames its file, and reports it until an
// operator restores or removes it. Unlike a backup, the file is safe to restore: its voter has not voted since.

const (
	displacedSuffix = ".group-"
	// goneSuffix marks the state of a voter that the other group's bootstrap declared lost. Status does not report it.
	goneSuffix = ".gone-"
	// maxDisplaced bounds the files with each suffix that messages from the network can make a node keep.
	maxDisplaced = 8
	// displacedCheck is how often a node with such files checks whether they still exist.
	displacedCheck = time.Second
)

// setAside renames the closed file of a voter in that group.
func (f *file) setAside(suffix string, group uint64) error {
	target := fmt.Sprint(f.path, suffix, group)
	earlier, _ := f.displaced(suffix) // a directory that cannot be listed is no reason to lose the state
	if len(earlier) >= maxDisplaced {
		target = earlier[len(earlier)-1]
	}
	if err := os.Rename(f.path, target); err != nil {
		return err
	}
	return atomicfile.SyncDir(filepath.Dir(f.path))
}

// displaced returns the paths of the files that were set aside with that suffix.
func (f *file) displaced(suffix string) (paths []string, err error) {
	dir := filepath.Dir(f.path)
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), filepath.Base(f.path)+suffix) {
			paths = append(paths, filepath.Join(dir, entry.Name()))
		}
	}
	return paths, err
}

// displacedFiles caches their paths, so that status does not wait for a disk that hangs.
type displacedFiles struct {
	paths atomic.Pointer[[]string]
	watch *wait.Worker // nil unless the Disk is a file
}

func (d *displacedFiles) open(node Node, f *file) {
	list := func() (found bool) {
		paths, err := f.displaced(displacedSuffix)
		if err == nil || errors.Is(err, fs.ErrNotExist) {
			d.paths.Store(&paths)
		}
		return d.String() != ""
	}
	d.watch = wait.NewWorker(node.Go, func(context.Context) (time.Duration, bool) {
		if list() {
			return displacedCheck, false
		}
		return time.Hour, true
	}, nil)
	if list() {
		d.watch.WakeUp()
	}
}

func (d *displacedFiles) String() string {
	if paths := d.paths.Load(); paths != nil {
		return strings.Join(*paths, ", ")
	}
	return ""
}

// displace stops the voter in favor of another group, and keeps its state.
//
// If all other voters had lost their disks, the bootstrap that replaced them knew only this voter's name. That is no
// merge, but a name is too little evidence to delete the last copy: another cluster may have lost a voter of that name.
func (b *bench) displace(other *lead.Voters) {
	f, isFile := b.disk.(*file)
	if !isFile { // a simulation
		b.forget()
		return
	}
	suffix := displacedSuffix
	message := "another group of voters has taken over, so this node's Raft state was set aside; " +
		"if two clusters have merged by mistake, see \"Separate two clusters\" in the runbook"
	if other.Origin.Lost(b.keeper.cfg.Name) {
		suffix = goneSuffix
		message = "the voters were bootstrapped again with this node's name in --gone, so its Raft state was set aside; " +
			"remove the file unless you need its eligible sets or job records"
	}
	log, group := b.keeper.cfg.Logger, b.voter.Standing().Group
	b.retire()
	if err := f.setAside(suffix, group); err != nil {
		log.Error().Err(err).Msg("another group of voters has taken over, and this node cannot set its Raft state aside; " +
			"repair the data directory, and restart the agent")
	} else {
		log.Warn().Str("file", f.path+suffix+"*").Msg(message)
	}
	b.displaced.watch.WakeUp()
}
