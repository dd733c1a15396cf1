//go:build unix

package agent

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/rs/zerolog"
	"pgregory.net/rapid"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/gossip"
	"heartbeat/membership"
)

func sampleSnapshot() snapshot {
	return snapshot{
		Node: "n1", Cluster: "c", Saved: time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC),
		Members: []knownMember{
			{Name: "n2", Addr: netip.MustParseAddrPort("10.0.0.2:7946"), State: "alive"},
			{Name: "n3", Addr: netip.MustParseAddrPort("[fd00::3]:7946"), State: "failed"},
		},
	}
}

func encoded(t testing.TB, s snapshot) []byte {
	t.Helper()
	data, err := s.encode()
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestSnapshotRoundTrip(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		s := snapshot{
			Node: rapid.StringN(0, 40, -1).Draw(rt, "node"), Cluster: rapid.String().Draw(rt, "cluster"),
			Saved: time.Unix(rapid.Int64Range(0, 1<<33).Draw(rt, "saved"), 0).UTC(), Left: rapid.Bool().Draw(rt, "left"),
			Members: []knownMember{},
		}
		for i := range rapid.IntRange(0, 20).Draw(rt, "members") {
			ip := netip.AddrFrom4([4]byte{10, 0, rapid.Byte().Draw(rt, "ip"), byte(i)})
			s.Members = append(s.Members, knownMember{
				Name: rapid.StringN(1, 30, maxSnapshotName).Draw(rt, "name"),
				Addr: netip.AddrPortFrom(ip, rapid.Uint16Min(1).Draw(rt, "port")), State: "alive",
			})
		}
		got, err := decodeSnapshot(encoded(t, s))
		if err != nil {
			rt.Fatal(err)
		}
		if diff := cmp.Diff(s, got, cmpopts.EquateComparable(netip.AddrPort{})); diff != "" {
			rt.Fatalf("snapshot (-want +got):\n%s", diff)
		}
	})
}

// A snapshot that was cut off or changed anywhere is refused.
func TestDamagedSnapshotsAreRefused(t *testing.T) {
	data := encoded(t, sampleSnapshot())
	for n := range len(data) {
		if _, err := decodeSnapshot(data[:n]); err == nil {
			t.Errorf("the first %d of %d bytes are accepted", n, len(data))
		}
		changed := bytes.Clone(data)
		changed[n] ^= 0x20
		if _, err := decodeSnapshot(changed); err == nil {
			t.Errorf("a change of byte %d is accepted", n)
		}
	}
	if _, err := decodeSnapshot(append(bytes.Clone(data), 'x')); err == nil {
		t.Error("a byte too many is accepted")
	}
}

// sealed puts a right checksum before a body.
func sealed(version, body string) []byte {
	sum := sha256.Sum256([]byte(body))
	return []byte("heartbeat members " + version + " " + hex.EncodeToString(sum[:]) + "\n" + body)
}

func TestForeignSnapshotsAreRefused(t *testing.T) {
	for name, data := range map[string][]byte{
		"empty":            {},
		"another file":     []byte("alive: n1 10.0.0.1:7946\n"),
		"a later version":  sealed("2", "{}"),
		"not JSON":         sealed("1", "members"),
		"no address":       sealed("1", `{"members":[{"name":"a","state":"alive"}]}`),
		"no port":          sealed("1", `{"members":[{"name":"a","addr":"10.0.0.1:0"}]}`),
		"unspecified":      sealed("1", `{"members":[{"name":"a","addr":"0.0.0.0:1"}]}`),
		"no name":          sealed("1", `{"members":[{"addr":"10.0.0.1:1"}]}`),
		"too long a name":  sealed("1", `{"members":[{"name":"`+strings.Repeat("a", 200)+`","addr":"10.0.0.1:1"}]}`),
		"too many members": sealed("1", `{"members":[`+strings.Repeat(`{"name":"a","addr":"10.0.0.1:1"},`, maxSnapshotMembers)+`{"name":"a","addr":"10.0.0.1:1"}]}`),
		"too large":        bytes.Repeat([]byte("a"), maxKeptBytes+1),
	} {
		if s, err := decodeSnapshot(data); err == nil {
			t.Errorf("%s: accepted as %+v", name, s)
		}
	}
}

func FuzzDecodeSnapshot(f *testing.F) {
	f.Add(encoded(f, sampleSnapshot()))
	f.Add(sealed("1", `{"members":[{"name":"a","addr":"[::1%eth0]:1"}]}`))
	f.Add([]byte("heartbeat members "))
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, input := range [][]byte{data, sealed("1", string(data))} {
			s, err := decodeSnapshot(input)
			if err != nil {
				continue
			}
			if again, err := decodeSnapshot(encoded(t, s)); err != nil || !sameMembers(s, again) {
				t.Errorf("%+v does not survive being saved: %v", s, err)
			}
		}
	})
}

// testView returns the view of a node "self" that has heard of members.
func testView(t *testing.T, names ...string) *membership.View {
	t.Helper()
	now := time.Now()
	core, err := membership.New(membership.Config{Self: "self"}, now)
	if err != nil {
		t.Fatal(err)
	}
	for i, name := range append([]string{"self"}, names...) {
		addr := netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 1, byte(i + 1)}), 7946)
		core.Step(now, membership.Joined{Name: name, Addr: addr, Incarnation: 1})
	}
	return core.View(now)
}

func testKeeper(t *testing.T, dir string, log *logLines) *keeper {
	t.Helper()
	d, err := openDataDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.close)
	return newKeeper(stateFile{dir: d, replace: gossip.WriteFileAtomic, log: zerolog.New(log)}, "")
}

func names(members []knownMember) string {
	var list []string
	for _, m := range members {
		list = append(list, m.Name)
	}
	return strings.Join(list, " ")
}

func (k *keeper) onDisk(t *testing.T) snapshot {
	t.Helper()
	data, err := os.ReadFile(k.dir.file(snapshotName))
	if err != nil {
		t.Fatal(err)
	}
	s, err := decodeSnapshot(data)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// Members of the last run stay in the file until this run has joined somebody,
// so that one which is killed while alone has not forgotten its cluster.
func TestEarlierMembersStayUntilJoined(t *testing.T) {
	dir := t.TempDir()
	k := testKeeper(t, dir, &logLines{})
	k.save(testView(t, "a", "b"), false)
	k.dir.close()

	k = testKeeper(t, dir, &logLines{})
	k.load("self", config.RejoinAfterStop, time.Time{})
	if got := len(k.rejoinThrough()); got != 2 {
		t.Fatalf("%d addresses to rejoin through, want 2", got)
	}
	k.save(testView(t), false)
	if got := names(k.onDisk(t).Members); got != "a b" {
		t.Errorf("while alone the file holds %q, want both members of the last run", got)
	}
	k.save(testView(t, "b", "c"), false)
	if got := names(k.onDisk(t).Members); got != "b c a" {
		t.Errorf("the file holds %q, want those of the view and then the earlier", got)
	}
	k.joined()
	k.save(testView(t, "b", "c"), false)
	if got := names(k.onDisk(t).Members); got != "b c" {
		t.Errorf("after joining the file holds %q, want those of the view alone", got)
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
		k := testKeeper(t, dir, &logLines{})
		k.stopped, k.seeds = c.stopped, c.before
		k.save(testView(t, "a"), true)
		k.dir.close()
		k = testKeeper(t, dir, &logLines{})
		k.seeds = c.after
		k.load("self", c.policy, time.Time{})
		if rejoins := len(k.rejoinThrough()) > 0; rejoins != c.rejoins || k.member != c.rejoins || (k.returning != nil) != c.awaits {
			t.Errorf("%s: rejoins: %v, is a member: %v, awaits readmission: %v", c.name, rejoins, k.member, k.returning != nil)
		}
	}
}

func TestRejoinPrefersTheLiving(t *testing.T) {
	k := &keeper{}
	for i := range 60 {
		m := knownMember{Name: fmt.Sprint(i), State: "failed", Since: 1}
		if i%6 == 0 {
			m.State = "alive"
		}
		k.earlier = append(k.earlier, m)
	}
	for i, m := range k.rejoinThrough() {
		if alive := m.State == membership.Alive; alive != (i < 10) {
			t.Errorf("member %d in the order is %s", i, m.State)
		}
	}
}

func TestUnusableSnapshotsAreSetAside(t *testing.T) {
	foreign := sampleSnapshot()
	foreign.Cluster = "another"
	whole := encoded(t, sampleSnapshot())
	for name, data := range map[string][]byte{"torn": whole[:len(whole)/2], "empty": {}, "foreign": encoded(t, foreign)} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			var log logLines
			k := testKeeper(t, dir, &log)
			k.cluster = "c"
			path := filepath.Join(dir, snapshotName)
			for range 2 * maxAside {
				if err := os.WriteFile(path, data, 0o600); err != nil {
					t.Fatal(err)
				}
				k.load("self", config.RejoinAfterStop, time.Time{})
			}
			if len(k.rejoinThrough()) != 0 {
				t.Error("its members are used")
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

// A file of the first version that was promised opens for ever.
func TestOldSnapshot(t *testing.T) {
	at := netip.MustParseAddrPort
	for file, want := range map[string]snapshot{
		"members.snapshot": {
			Node: "n1", Cluster: "old", Saved: time.Date(2026, 12, 18, 17, 41, 40, 0, time.UTC),
			Members: []knownMember{
				{Name: "n2", Addr: at("127.77.0.2:47946"), State: "suspect"},
				{Name: "n3", Addr: at("127.77.0.3:47946"), State: "failed"},
			},
		},
		"d3755a3/members.snapshot": {
			Node: "n1", Cluster: "samples", Saved: time.Date(2026, 12, 26, 3, 10, 21, 0, time.UTC), Left: true,
			AsOf: time.Date(2026, 12, 26, 3, 10, 21, 92763389, time.UTC),
			Members: []knownMember{
				{Name: "n5", Addr: at("127.31.2.5:17946"), State: "alive"},
				{Name: "n2", Addr: at("127.31.2.2:17946"), State: "failed", Since: 1798254617},
			},
			Departed: []knownMember{
				{Name: "n3", Addr: at("127.31.2.3:17946"), State: "left", Since: 1798254618},
				{Name: "n4", Addr: at("127.31.2.4:17946"), State: "left", Since: 1798254619, ForcedOut: true},
			},
		},
	} {
		data, err := os.ReadFile("../test/promises/testdata/old/" + file)
		if err != nil {
			t.Fatal(err)
		}
		got, err := decodeSnapshot(data)
		if diff := cmp.Diff(want, got, cmpopts.EquateComparable(netip.AddrPort{})); err != nil || diff != "" {
			t.Errorf("%s: %v; the members differ (-want +got):\n%s", file, err, diff)
		}
	}
}

// Whoever removes the data directory, or puts another in its place, costs the
// agent neither its memory nor its lock.
func TestARemovedDataDirectoryIsMadeAnew(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	var log logLines
	k := testKeeper(t, dir, &log)
	view := testView(t, "a")
	for _, again := range []func() error{
		func() error { return nil },
		func() error { return os.RemoveAll(dir) },
		func() error { return errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)) },
	} {
		if err := again(); err != nil {
			t.Fatal(err)
		}
		if !k.save(view, false) || names(k.onDisk(t).Members) != "a" {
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
	if k.save(view, false) || log.find("cannot save the known members") == nil {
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
