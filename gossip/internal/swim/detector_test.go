package swim

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/rs/zerolog"
	"go.uber.org/goleak"

	"heartbeat/gossip/transport"
	"heartbeat/gossip/transport/transporttest"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// owner is the least that a program supplies to run a Detector.
type owner struct {
	*Detector
	meta []byte
}

func (o *owner) NodeMeta(int) []byte                        { return o.meta }
func (o *owner) NotifyMsg(b []byte)                         { o.Receive(b) }
func (o *owner) GetBroadcasts(overhead, limit int) [][]byte { return o.Broadcasts(overhead, limit) }
func (o *owner) LocalState(bool) []byte                     { return nil }
func (o *owner) MergeRemoteState([]byte, bool)              {}

func startDetector(t *testing.T, name string, logged ...zerolog.Hook) *Detector {
	t.Helper()
	host := transporttest.Host()
	sockets, err := transport.New(transport.Config{Bind: host})
	if err != nil {
		t.Fatal(err)
	}
	o, mc := new(owner), memberlist.DefaultLocalConfig()
	if o.meta, err = wire.EncodeMeta(nil, 1); err != nil {
		t.Fatal(err)
	}
	mc.Name, mc.BindAddr, mc.Transport, mc.Delegate, mc.SuspicionMult = name, host, sockets, o, 60
	mc.ProbeInterval, mc.ProbeTimeout, mc.GossipInterval = 200*time.Millisecond, 100*time.Millisecond, 20*time.Millisecond
	log := zerolog.New(io.Discard).Level(zerolog.WarnLevel).Hook(logged...)
	o.Detector, err = New(Config{Config: mc, Log: log, Sockets: sockets, MaxMembers: 16, Verdicts: &membership.Verdicts{
		ProbeInterval: mc.ProbeInterval, ProbeTimeout: mc.ProbeTimeout,
	}})
	if err == nil {
		err = o.Start(Hooks{Identify: func(*memberlist.Node) Identity { return Identity{Agent: true} }})
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if o.Context().Err() == nil {
			_ = o.Close()
		}
	})
	return o.Detector
}

func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(30 * time.Second); !ok(); <-tick.C {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

func TestDetectorsRunWithoutANode(t *testing.T) {
	var all []*Detector
	for i := range 4 {
		all = append(all, startDetector(t, fmt.Sprint("n", i)))
		// Gossip can miss a member, and a bare detector repairs that only with memberlist's slow push/pull.
		for _, earlier := range all[:i] {
			if err := all[i].Exchange(earlier.Address()); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, d := range all {
		eventually(t, "all members are alive", func() bool { return d.View().Count(membership.Alive) == len(all) })
	}
	if err := all[3].Close(); err != nil {
		t.Fatal(err)
	}
	for _, d := range all[:3] {
		eventually(t, "witnesses declare n3 failed", func() (found bool) {
			d.Read(func(c *membership.Core) {
				found = slices.ContainsFunc(c.Journal("n3"), func(e membership.Entry) bool { return e.Kind == membership.EntryVerdict })
			})
			return found
		})
	}
}

func TestAddressProblemIsKeptUntilItEnds(t *testing.T) {
	d := startDetector(t, "n1")
	d.noteAddressProblem(errors.New("gone"))
	if got := d.AddressProblem(); got != "gone" {
		t.Errorf("the problem is %q", got)
	}
	eventually(t, "the problem is cleared", func() bool { return d.AddressProblem() == "" })
}

func TestSeedsSuspectStaysFailedAfterARestart(t *testing.T) {
	d, dead := startDetector(t, "n0"), startDetector(t, "n1")
	entry := *dead.list.LocalNode()
	entry.State = memberlist.StateSuspect
	saved := membership.Member{Name: "n1", Addr: dead.Address(), State: membership.Failed, Since: time.Now().Add(-time.Minute)}
	if err := dead.Close(); err != nil {
		t.Fatal(err)
	}
	d.RestoreDeparture(saved, 0)
	d.noteSkipped([]*memberlist.Node{&entry})
	d.adoptSuspects(map[uint32]uint32{nameHash("n1"): 1})
	if m, _ := d.View().Member("n1"); m.State != membership.Failed {
		t.Errorf("n1 is %v, want failed", m.State)
	}
}

func TestAnotherLayoutOfMemberlistIsOneWarning(t *testing.T) {
	actual := checkLayout
	defer func() { checkLayout = actual }()
	for want, check := range []func() error{actual, func() error { return errors.New("no table") }} {
		checkLayout = check
		warnings := 0
		startDetector(t, "n1", zerolog.HookFunc(func(_ *zerolog.Event, _ zerolog.Level, message string) {
			if strings.Contains(message, "mass failures") {
				warnings++
			}
		}))
		if warnings != want {
			t.Errorf("%d warnings, want %d", warnings, want)
		}
	}
}
