package joining

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"heartbeat/membership"
)

const oldSamples = "../../../cmd/heartbeat/internal/test/promises/testdata/old/"

func sampleCheckpoint() checkpoint {
	return checkpoint{
		Node: "n1", Cluster: "c", Saved: time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC),
		Members: []savedMember{
			{Name: "n2", Addr: netip.MustParseAddrPort("10.0.0.2:7946"), State: "alive"},
			{Name: "n3", Addr: netip.MustParseAddrPort("[fd00::3]:7946"), State: "failed"},
		},
	}
}

func TestCheckpointRoundTrip(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		s := checkpoint{
			Node: rapid.StringN(0, 40, -1).Draw(rt, "node"), Cluster: rapid.String().Draw(rt, "cluster"),
			Saved: time.Unix(rapid.Int64Range(0, 1<<33).Draw(rt, "saved"), 0).UTC(), Left: rapid.Bool().Draw(rt, "left"),
			Members: []savedMember{},
		}
		for i := range rapid.IntRange(0, 20).Draw(rt, "members") {
			ip := netip.AddrFrom4([4]byte{10, 0, rapid.Byte().Draw(rt, "ip"), byte(i)})
			s.Members = append(s.Members, savedMember{
				Name: rapid.StringN(1, 30, maxSavedName).Draw(rt, "name"),
				Addr: netip.AddrPortFrom(ip, rapid.Uint16Min(1).Draw(rt, "port")), State: "alive",
			})
		}
		got, err := decodeCheckpoint(s.encode())
		if err != nil {
			rt.Fatal(err)
		}
		if diff := cmp.Diff(s, got, cmpopts.EquateComparable(netip.AddrPort{})); diff != "" {
			rt.Fatalf("checkpoint (-want +got):\n%s", diff)
		}
	})
}

// A checkpoint that was cut off or changed anywhere is refused.
func TestDamagedCheckpointsAreRefused(t *testing.T) {
	data := sampleCheckpoint().encode()
	for n := range len(data) {
		if _, err := decodeCheckpoint(data[:n]); err == nil {
			t.Errorf("the first %d of %d bytes are accepted", n, len(data))
		}
		changed := bytes.Clone(data)
		changed[n] ^= 0x20
		if _, err := decodeCheckpoint(changed); err == nil {
			t.Errorf("a change of byte %d is accepted", n)
		}
	}
	if _, err := decodeCheckpoint(append(bytes.Clone(data), 'x')); err == nil {
		t.Error("a byte too many is accepted")
	}
}

// sealed puts a right checksum before a body.
func sealed(version, body string) []byte {
	sum := sha256.Sum256([]byte(body))
	return []byte("heartbeat members " + version + " " + hex.EncodeToString(sum[:]) + "\n" + body)
}

func TestForeignCheckpointsAreRefused(t *testing.T) {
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
		"too many members": sealed("1", `{"members":[`+strings.Repeat(`{"name":"a","addr":"10.0.0.1:1"},`, maxSavedMembers)+`{"name":"a","addr":"10.0.0.1:1"}]}`),
		"too large":        bytes.Repeat([]byte("a"), 8<<20),
	} {
		if s, err := decodeCheckpoint(data); err == nil {
			t.Errorf("%s: accepted as %+v", name, s)
		}
	}
}

func FuzzDecodeCheckpoint(f *testing.F) {
	f.Add(sampleCheckpoint().encode())
	f.Add(sealed("1", `{"members":[{"name":"a","addr":"[::1%eth0]:1"}]}`))
	f.Add([]byte("heartbeat members "))
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, input := range [][]byte{data, sealed("1", string(data))} {
			s, err := decodeCheckpoint(input)
			if err != nil {
				continue
			}
			if again, err := decodeCheckpoint(s.encode()); err != nil || !bytes.Equal(s.encode(), again.encode()) {
				t.Errorf("%+v does not survive being saved: %v", s, err)
			}
		}
	})
}

// A file of the first version that was promised opens for ever.
func TestOldCheckpoint(t *testing.T) {
	at := netip.MustParseAddrPort
	for file, want := range map[string]checkpoint{
		"members.snapshot": {
			Node: "n1", Cluster: "old", Saved: time.Date(2026, 12, 18, 17, 41, 40, 0, time.UTC),
			Members: []savedMember{
				{Name: "n2", Addr: at("127.77.0.2:47946"), State: "suspect"},
				{Name: "n3", Addr: at("127.77.0.3:47946"), State: "failed"},
			},
		},
		"d3755a3/members.snapshot": {
			Node: "n1", Cluster: "samples", Saved: time.Date(2026, 12, 26, 3, 10, 21, 0, time.UTC), Left: true,
			AsOf: time.Date(2026, 12, 26, 3, 10, 21, 92763389, time.UTC),
			Members: []savedMember{
				{Name: "n5", Addr: at("127.31.2.5:17946"), State: "alive"},
				{Name: "n2", Addr: at("127.31.2.2:17946"), State: "failed", Since: 1798254617},
			},
			Departed: []savedMember{
				{Name: "n3", Addr: at("127.31.2.3:17946"), State: "left", Since: 1798254618},
				{Name: "n4", Addr: at("127.31.2.4:17946"), State: "left", Since: 1798254619, ForcedOut: true},
			},
		},
	} {
		data, err := os.ReadFile(oldSamples + file)
		if err != nil {
			t.Fatal(err)
		}
		got, err := decodeCheckpoint(data)
		if diff := cmp.Diff(want, got, cmpopts.EquateComparable(netip.AddrPort{})); err != nil || diff != "" {
			t.Errorf("%s: %v; the members differ (-want +got):\n%s", file, err, diff)
		}
	}
}

func TestRejoinPrefersTheLiving(t *testing.T) {
	k := &carryover{}
	for i := range 60 {
		m := savedMember{Name: fmt.Sprint(i), State: "failed", Since: 1}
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

// A field that is no longer read is missing when the content is saved again.
func TestCheckpointsOfReleases(t *testing.T) {
	for _, release := range strings.Fields("0.4.0 0.6.0 0.6.0/pruned 0.7.0 0.8.0 0.9.0 0.10.0 0.13.0 next next/removals") {
		data, err := os.ReadFile(oldSamples + release + "/members.snapshot")
		if err != nil {
			t.Fatal(err)
		}
		if c, err := decodeCheckpoint(data); err != nil || !maps.Equal(fieldsOf(t, c.encode()), fieldsOf(t, data)) {
			t.Errorf("the snapshot of %s (%v) was:\n%s\nand is:\n%s", release, err, data, c.encode())
		}
	}
}

// fieldsOf ignores the order of a checkpoint's fields, because the agent sorts them.
func fieldsOf(t *testing.T, data []byte) map[string]string {
	_, body, _ := bytes.Cut(data, []byte("\n"))
	var raw map[string]json.RawMessage
	if err := json.Unmarshal(body, &raw); err != nil {
		t.Fatal(err)
	}
	fields := map[string]string{}
	for name, value := range raw {
		fields[name] = string(value)
	}
	return fields
}

// The bound on a checkpoint costs the members that come last.
func TestAliveMembersAreSavedFirst(t *testing.T) {
	now, addr := time.Now(), netip.MustParseAddrPort("10.0.0.1:7946")
	core, err := membership.New(membership.Config{Self: "self"}, now)
	if err != nil {
		t.Fatal(err)
	}
	core.Step(now, membership.Record{Name: "failed", Addr: addr, State: membership.Failed})
	core.Step(now, membership.Joined{Name: "running", Addr: addr, Incarnation: 1})
	var c checkpoint
	c.addMembers(core.View(now), []savedMember{{Name: "earlier", Addr: addr}, {Name: "running", Addr: addr}})
	var got []string
	for _, m := range c.Members {
		got = append(got, m.Name)
	}
	if want := []string{"running", "failed", "earlier"}; !slices.Equal(got, want) {
		t.Errorf("the order is %q, want %q", got, want)
	}
}
