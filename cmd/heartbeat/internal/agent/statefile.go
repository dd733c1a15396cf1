package agent

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"github.com/rs/zerolog"

	"heartbeat/gossip/diskfile/atomicfile"
	"heartbeat/gossip/wire"
)

const (
	maxKeptBytes = 8 << 20
	// maxAside is how many files of a kind that could not be read are kept for people.
	maxAside = 3
)

// keptFile is a file in the data directory with what a restart needs. It is written
// as a whole, so after a crash the old content is there or the new one. Its methods
// are called by one goroutine at a time.
type stateFile struct {
	dir     *dataDir // nil: nothing is kept
	name    string
	replace func(path string, data []byte, mode fs.FileMode) error
	log     zerolog.Logger
	metrics *saveMetrics
	losses  *losses
	lineage *lineage // nil: only state under the current names is restored
	created func()   // if set, it is called after the first save of a run
	limit   int      // bytes; 0: maxKeptBytes

	// For people, in the plural: what the file has, and what an agent does without it.
	content, ofLastRun, without string
	// lost names the acknowledged changes that are lost with the file. It is empty for a cache or a history.
	lost string

	err error             // why the last attempt to save failed; it was logged
	sum [sha256.Size]byte // of what was saved last
}

// belongsTo reports whether state that was saved under the names was is that of the agent self.
func (f *stateFile) belongsTo(self, was storeHeader) bool {
	return was.Node == self.Node && was.Cluster == self.Cluster || f.lineage != nil && f.lineage.owns(was.Node, was.Cluster)
}

// foreignError rejects a file of another node, such as the one on which a machine image was built.
type foreignError struct {
	owner        storeHeader
	acknowledged bool // the file has changes that a client has made
}

func (e foreignError) Error() string {
	return fmt.Sprintf("it belongs to node %q in cluster %q", e.owner.Node, e.owner.Cluster)
}

func (f *stateFile) maxBytes() int { return cmp.Or(f.limit, maxKeptBytes) }

// checkSize applies to reading and writing alike, so whatever was saved can be loaded.
func (f *stateFile) checkSize(data []byte) error {
	if len(data) > f.maxBytes() {
		return fmt.Errorf("it has more than %d bytes", f.maxBytes())
	}
	return nil
}

// load lets decode read the file, if there is one. A file that decode refuses is set
// aside: it is never a reason not to start.
func (f *stateFile) load(decode func([]byte) error) {
	if f.dir == nil {
		return
	}
	defer f.noteLoss()
	path := f.dir.file(f.name)
	f.prune("."+f.name+".[0-9]*", 0) // temporary files of writes that a crash interrupted
	unreadable := false
	err := f.reclaim(func() error {
		data, err := readBounded(path, f.maxBytes()+1)
		unreadable = err != nil
		if err := cmp.Or(err, f.checkSize(data)); err != nil {
			return err
		}
		return decode(data)
	})
	switch foreign, isForeign := errors.AsType[foreignError](err); {
	case err == nil, unreadable && errors.Is(err, fs.ErrNotExist):
	case isForeign && !foreign.acknowledged:
		f.log.Info().Str("file", path).Msgf("discarding a file without %s: %v", f.lost, err)
		f.remove()
	case unreadable && f.lost == "":
		f.log.Warn().Err(err).Msgf("cannot read %s: %s", f.ofLastRun, f.without)
	default: // even if it is only unreadable, or the next save would replace it without a trace
		f.setAside(path, err)
	}
}

func readBounded(path string, limit int) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, int64(limit)))
}

func asideName(path string) string {
	return fmt.Sprintf("%s.corrupt-%s", path, time.Now().UTC().Format("20060102T150405.000000000"))
}

func (f *stateFile) setAside(path string, cause error) {
	aside := asideName(path)
	if foreign, ok := errors.AsType[foreignError](cause); ok && f.lineage != nil {
		aside += f.lineage.formerClusterSuffix(foreign.owner)
	}
	err := os.Rename(path, aside)
	if err != nil && f.lost != "" && f.losses != nil {
		f.losses.files.Store(f.name, loss{file: *f, inPlace: true})
	}
	if err := errors.Join(err, atomicfile.SyncDir(f.dir.path)); err != nil {
		f.log.Warn().AnErr("cause", cause).Err(err).Str("file", path).
			Msgf("%s cannot be used, and their file cannot be set aside: %s", f.ofLastRun, f.without)
		return
	}
	f.log.Warn().Err(cause).Str("file", aside).Msgf("%s cannot be used: their file was set aside, %s", f.ofLastRun, f.without)
	f.prune(f.name+".corrupt-*", maxAside)
}

// prune removes the files that match a pattern, except the last few by name.
func (f *stateFile) prune(pattern string, keep int) {
	names, _ := fs.Glob(os.DirFS(f.dir.path), pattern) // sorted; only a bad pattern fails
	for _, name := range names[:max(0, len(names)-keep)] {
		if err := os.Remove(f.dir.file(name)); err != nil {
			f.log.Warn().Err(err).Msg("cannot remove a leftover file")
		}
	}
}

// remove deletes the file durably.
func (f *stateFile) remove() {
	if f.dir == nil || !f.isThere() {
		return
	}
	if err := errors.Join(os.Remove(f.dir.file(f.name)), atomicfile.SyncDir(f.dir.path)); err != nil {
		f.log.Warn().Err(err).Msgf("cannot remove %s: after a crash they would be restored again", f.ofLastRun)
	}
}

// isThere tells whether nobody has removed the file.
func (f *stateFile) isThere() bool {
	_, err := os.Stat(f.dir.file(f.name))
	return err == nil
}

// save replaces the file unless it has that content already, and reports whether it is up to date. A failure is
// logged once, until saving works again.
func (f *stateFile) save(data []byte, err error) bool {
	sum := sha256.Sum256(data)
	if err == nil && f.err == nil && sum == f.sum && f.isThere() {
		return true
	}
	if err = cmp.Or(err, f.checkSize(data), f.dir.hold()); err == nil {
		err = f.replace(f.dir.file(f.name), data, 0o600)
	}
	if err != nil {
		f.metrics.failed(f.name, err)
	}
	switch {
	case err != nil && f.err == nil:
		f.log.Warn().Err(err).Msgf("cannot save %s; keeping the previous file and retrying", f.content)
	case err == nil && f.err != nil:
		f.log.Info().Msgf("%s are saved again", f.content)
	}
	if err == nil && f.created != nil {
		f.created()
		f.created = nil
	}
	f.err, f.sum = err, sum
	return err == nil
}

// seal returns a file with the content as JSON, in the format of wire.SealFile.
func seal(kind, version string, content any) ([]byte, error) {
	body, err := json.Marshal(content)
	if err != nil {
		return nil, fmt.Errorf("cannot encode its content: %w", err)
	}
	return wire.SealFile(kind, version, body), nil
}

// unseal reads back what seal has made. It fails on anything that is not whole and
// of this kind and version.
func unseal(kind, version string, data []byte, into ...any) error {
	body, err := wire.UnsealFile(kind, version, data)
	if err != nil {
		return err
	}
	for _, content := range into {
		if err := json.Unmarshal(body, content); err != nil {
			return fmt.Errorf("its content cannot be read: %w", err)
		}
	}
	return nil
}
