//go:build unix

package agent

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip"
	"heartbeat/gossip/wire"
)

// snapshot has the fields of the file that tests inspect.
type snapshot struct {
	Members, Departed []knownMember
	Returning         *struct{}
	Joined            bool
}

type knownMember struct{ Name string }

func decodeSnapshot(data []byte) (s snapshot, err error) {
	err = unseal(snapshotKind, snapshotVersion, data, &s)
	return s, err
}

// sampleSnapshot is that of a node with one member "a".
func sampleSnapshot(cluster string) []byte {
	const content = `{"node":"n","cluster":%q,"saved":%q,"members":[{"name":"a","addr":"127.0.0.1:1","state":"alive"}]}`
	return wire.SealFile(snapshotKind, snapshotVersion, fmt.Appendf(nil, content, cluster, time.Now().Format(time.RFC3339)))
}

func testStateFile(t *testing.T, dir string, log *logLines) stateFile {
	t.Helper()
	d, err := openDataDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.close)
	return stateFile{dir: d, replace: gossip.WriteFileAtomic, log: zerolog.New(log)}
}

// testSnapshot returns the file of a new node "n".
func testSnapshot(t *testing.T, dir string, log *logLines) *snapshotFile {
	t.Helper()
	cfg := gossip.Local()
	cfg.Name, cfg.Port = "n", 0
	node, err := gossip.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Close() })
	return newSnapshotFile(testStateFile(t, dir, log), node)
}

func (f *snapshotFile) withSample(t *testing.T) *snapshotFile {
	t.Helper()
	if _, err := f.node.Resume(sampleSnapshot(""), gossip.ResumeOptions{}); err != nil {
		t.Fatal(err)
	}
	return f
}

func names(members []knownMember) string {
	var list []string
	for _, m := range members {
		list = append(list, m.Name)
	}
	return strings.Join(list, " ")
}

func (f *snapshotFile) onDisk(t *testing.T) snapshot {
	t.Helper()
	data, err := os.ReadFile(f.dir.file(snapshotName))
	if err != nil {
		t.Fatal(err)
	}
	s, err := decodeSnapshot(data)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestUnchangedSnapshotIsNotWrittenAgain(t *testing.T) {
	k, writes := testSnapshot(t, t.TempDir(), &logLines{}), 0
	k.replace = func(path string, data []byte, mode fs.FileMode) error {
		writes++
		return gossip.WriteFileAtomic(path, data, mode)
	}
	k.write(runEnd{})
	first := k.node.Checkpoint()
	eventually(t, func() string {
		if bytes.Equal(k.node.Checkpoint(), first) {
			return "the time of the checkpoint has not changed"
		}
		return ""
	})
	k.write(runEnd{})
	k.write(runEnd{Left: true})
	if writes != 2 {
		t.Errorf("%d writes, want one at the start and one for the leave", writes)
	}
}

// The snapshot of a quiet cluster is old, because it is written only on a change.
func TestQuietSnapshotIsCurrentUntilTheEndOfItsRun(t *testing.T) {
	const content = `{"node":"n","saved":%q,"members":[{"name":"a","addr":"127.0.0.1:1","state":"alive"}]}`
	monthAgo := time.Now().Add(-30 * 24 * time.Hour)
	data := wire.SealFile(snapshotKind, snapshotVersion, fmt.Appendf(nil, content, monthAgo.Format(time.RFC3339)))
	for end, want := range map[time.Time]bool{time.Now(): true, monthAgo: false} {
		k := testSnapshot(t, t.TempDir(), &logLines{})
		k.save(data, nil)
		k.resume(config.RejoinAfterStop, nil, end)
		if problems := fmt.Sprint(k.node.Problems()); strings.Contains(problems, "member_missing") != want {
			t.Errorf("after a run that ended at %v, the problems are %s", end, problems)
		}
	}
}

func TestAGracefulLeaveIsRemembered(t *testing.T) {
	for _, c := range []struct {
		name            string
		stopped         bool
		before, after   []string // seeds
		policy          config.Rejoin
		rejoins, awaits bool
	}{
		{name: "leave"},
		{name: "leave with leave.rejoin", policy: config.RejoinAlways, rejoins: true, awaits: true},
		{name: "stop without seeds", stopped: true, rejoins: true, awaits: true},
		{name: "stop and a further seed", stopped: true, before: []string{"x"}, after: []string{"w", "x"}, rejoins: true, awaits: true},
		{name: "stop and other seeds", stopped: true, before: []string{"x"}, after: []string{"y"}},
		{name: "stop and no more seeds", stopped: true, before: []string{"x"}},
		{name: "stop with leave.rejoin false", stopped: true, policy: config.RejoinNever},
		{name: "the same with seeds", stopped: true, before: []string{"x"}, after: []string{"x"}, policy: config.RejoinNever, awaits: true},
	} {
		dir := t.TempDir()
		k, end := testSnapshot(t, dir, &logLines{}).withSample(t), runEnd{Left: true}
		if c.stopped {
			end = stoppedWith(c.before)
		}
		k.node.PrepareLeave()
		k.write(end)
		k.dir.close()
		k = testSnapshot(t, dir, &logLines{})
		run := k.resume(c.policy, c.after, time.Time{})
		k.write(runEnd{})
		rejoins, member, awaits := len(run.known) > 0, k.onDisk(t).Joined, k.node.AwaitsReadmission()
		if rejoins != c.rejoins || member != c.rejoins || awaits != c.awaits {
			t.Errorf("%s: rejoins: %v, is a member: %v, awaits readmission: %v", c.name, rejoins, member, awaits)
		}
	}
}

func TestUnusableSnapshotsAreSetAside(t *testing.T) {
	whole := sampleSnapshot("")
	for name, data := range map[string][]byte{"torn": whole[:len(whole)/2], "empty": {}, "foreign": sampleSnapshot("another")} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			var log logLines
			k := testSnapshot(t, dir, &log)
			path := filepath.Join(dir, snapshotName)
			for range 2 * maxAside {
				if err := os.WriteFile(path, data, 0o600); err != nil {
					t.Fatal(err)
				}
				if run := k.resume(config.RejoinAfterStop, nil, time.Time{}); len(run.known) > 0 {
					t.Error("its members are used")
				}
			}
			aside, err := filepath.Glob(path + ".corrupt-*")
			if err != nil || len(aside) != maxAside {
				t.Errorf("%d files were kept (%v), want %d", len(aside), err, maxAside)
			}
			for _, f := range aside {
				if kept, err := os.ReadFile(f); err != nil || !bytes.Equal(kept, data) {
					t.Errorf("%s is not what was set aside: %v", f, err)
				}
			}
			if _, err := os.Lstat(path); err == nil {
				t.Error("the file is still in its place")
			}
			if line := log.find("the members of the last run cannot be used"); line["level"] != "warn" {
				t.Errorf("no warning: %s", &log)
			}
		})
	}
}

// Whoever removes the data directory, or puts another in its place, costs the
// agent neither its memory nor its lock.
func TestARemovedDataDirectoryIsMadeAnew(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	var log logLines
	k := testSnapshot(t, dir, &log).withSample(t)
	for _, again := range []func() error{
		func() error { return nil },
		func() error { return os.RemoveAll(dir) },
		func() error { return errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)) },
	} {
		if err := again(); err != nil {
			t.Fatal(err)
		}
		if !k.write(runEnd{}) || names(k.onDisk(t).Members) != "a" {
			t.Errorf("the members are not saved:\n%s", &log)
		}
		if _, err := openDataDir(dir); err == nil || !strings.Contains(err.Error(), "in use by another agent") {
			t.Errorf("another agent may use the directory: %v", err)
		}
	}
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	other, err := openDataDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer other.close()
	if k.write(runEnd{}) || log.find("cannot save the known members") == nil {
		t.Error("it writes into a directory that another agent uses")
	}
}

// A disk that hangs keeps the agent neither from its work nor from ending.
func TestADiskThatHangs(t *testing.T) {
	a := begin(t, "a")
	hangs := make(chan struct{})
	defer close(hangs)
	dir := t.TempDir()
	b := beginWith(t, Options{
		Settings:    resolve(t, append(baseSettings(t, "b"), "data_dir="+dir, "cluster.seeds="+a.gossip)...),
		replaceFile: func(string, []byte, fs.FileMode) error { <-hangs; return nil },
	})
	waitState(t, a.api, "b", "alive")
	eventually(t, func() string {
		if r, err := b.api.Ready(t.Context()); err != nil || !r.Ready {
			return fmt.Sprintf("b is not ready: %+v, %v", r, err)
		}
		return ""
	})
	b.stop()
	if err := b.end(t); err != nil {
		t.Error(err)
	}
	if b.log.find("the data directory does not respond") == nil {
		t.Error("the log does not say that the directory does not answer")
	}
	waitState(t, a.api, "b", "left")
}
