package agent

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
)

func awaitSaved(t *testing.T, path, text string) {
	t.Helper()
	eventually(t, func() string {
		if data, _ := os.ReadFile(path); !strings.Contains(string(data), text) {
			return path + " lacks " + text + ": " + string(data)
		}
		return ""
	})
}

func TestLeaveIsSavedBeforeItIsAnnounced(t *testing.T) {
	for _, byAPI := range []bool{false, true} {
		peer := begin(t, "peer", "data_dir="+t.TempDir())
		var inTime atomic.Bool
		pairs := slices.Concat(baseSettings(t, "n"), []string{"data_dir=" + t.TempDir(), "cluster.seeds=" + peer.gossip})
		n := beginWith(t, Options{Settings: resolve(t, pairs...), replaceFile: func(path string, data []byte, mode fs.FileMode) error {
			if s, _ := decodeSnapshot(data); s.Returning != nil {
				seen, err := peer.api.Member(t.Context(), "n")
				inTime.CompareAndSwap(false, err == nil && seen.Member.State != "left")
			}
			return gossip.WriteFileAtomic(path, data, mode)
		}})
		n.log.wait(t, "joined the cluster")
		if byAPI {
			noError(t, n.api.Leave(t.Context()))
		}
		n.stop()
		noError(t, n.end(t))
		if !inTime.Load() {
			t.Errorf("leave by API %v: the peer knew of it before the disk did", byAPI)
		}
	}
}

func TestStopFailsIfSessionsReachNoReplica(t *testing.T) {
	t.Parallel()
	peer := spawnIn(t, t.TempDir())
	owner := begin(t, "owner", "data_dir="+t.TempDir(), "cluster.seeds="+peer.gossip, "leave.timeout=400ms", "probe.interval=5s")
	owner.log.wait(t, "joined the cluster")
	peer.signal(t, syscall.SIGSTOP)
	_, err := syscall.Wait4(peer.cmd.Process.Pid, nil, syscall.WUNTRACED, nil)
	noError(t, err)
	noError(t, failure(owner.api.OpenSession(t.Context(), httpapi.SessionRequest{ID: "u", TTLMS: 600_000})))
	owner.stop()
	if err := owner.end(t); err == nil || !strings.Contains(err.Error(), "1 session shards") {
		t.Errorf("the agent ended with %v", err)
	}
}

func TestDeletedStateFileIsReported(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path := filepath.Join(dir, servicesName)
	c := spawnIn(t, dir)
	noError(t, c.api.RegisterService(t.Context(), httpapi.ServiceRegistration{Name: "web", Port: 80}))
	awaitSaved(t, filepath.Join(dir, identityKind), servicesName)
	c.crash(t)
	noError(t, os.Remove(path))
	c = spawnIn(t, dir)
	c.waitLost(t, servicesName)
	notes, _ := filepath.Glob(path + ".corrupt-*")
	noError(t, os.Remove(notes[0]))
	c.signal(t, syscall.SIGTERM)
	c.exit(t)
	spawnIn(t, dir).waitLost(t)
}

func TestRefusedCloneSavesTheOwnerOfItsName(t *testing.T) {
	t.Parallel()
	seed, dir := begin(t, "seed"), t.TempDir()
	owner := begin(t, "n", "cluster.seeds="+seed.gossip)
	waitState(t, seed.api, "n", "alive")
	begin(t, "n", "cluster.seeds="+seed.gossip, "data_dir="+dir)
	awaitSaved(t, filepath.Join(dir, snapshotName), `"name_owner":"`+owner.gossip)
}

func TestEndedMembershipOutlastsFurtherStops(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := begin(t, "n", "data_dir="+dir)
	peer := begin(t, "peer", "cluster.seeds="+n.gossip)
	waitState(t, n.api, "peer", "alive")
	peer.stop()
	waitState(t, n.api, "peer", "left")
	noError(t, n.api.Leave(t.Context()))
	noError(t, n.end(t))
	for range 2 {
		n = begin(t, "n", "data_dir="+dir)
		n.stop()
		noError(t, n.end(t))
	}
	run := testSnapshot(t, dir, &logLines{}).resume(config.RejoinAfterStop, nil, time.Now())
	if !run.hadMembers || len(run.known) > 0 {
		t.Errorf("the next run would begin with %+v", run)
	}
}

// Without a key, a node must recognize the request of an agent before it names the members that it seeks.
func TestLastHostToStopFindsTheRestWithoutSeeds(t *testing.T) {
	t.Parallel()
	var files []string
	var all []*child
	for _, name := range []string{"n1", "n2", "n3"} {
		file := childFile(name, reservedPort(t)+"heal: {interval: 0s}\nencryption: {keyring: none}\ndata_dir: "+t.TempDir())
		files, all = append(files, file), append(all, spawn(t, file))
	}
	noError(t, failure(all[0].api.Join(t.Context(), []string{all[1].gossip, all[2].gossip})))
	waitState(t, all[1].api, "n3", "alive")
	waitState(t, all[2].api, "n2", "alive")
	for _, c := range all {
		c.stopCleanly(t)
	}
	first := spawn(t, files[0])
	spawn(t, files[1]).log.wait(t, "joined the cluster") // so it has stopped looking for n3
	first.log.wait(t, "joined the cluster")
	spawn(t, files[2])
	waitState(t, first.api, "n3", "alive")
}
