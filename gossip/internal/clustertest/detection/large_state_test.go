package detection

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/transport"
	"heartbeat/gossip/transport/transporttest"
	"heartbeat/simulator/testtier"
)

// bigState is the delegate of another program with much state of its own. It counts the exchanges that it has begun, one after the
// other, since one failed: a second one means that the first succeeded.
type bigState struct {
	bareMeta
	state []byte
	begun atomic.Int32
}

func (b *bigState) LocalState(join bool) []byte {
	if !join {
		b.begun.Add(1)
	}
	return b.state
}

// Write takes the engine's log.
func (b *bigState) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("Push/Pull with")) {
		b.begun.Store(0)
	}
	return len(line), nil
}

// Programs over memberlist may have 20 MiB of state. Their cluster can be joined, and they can exchange their state with a node of ours.
func TestClusterWithMuchStateOfItsOwn(t *testing.T) {
	testtier.System(t)
	for _, tc := range []struct {
		name string
		key  string
		size int
		edit func(*memberlist.Config)
	}{
		{"plain", "", 19 << 20, func(c *memberlist.Config) { c.EnableCompression = false }},
		{"compressed", "", 5 << 20, func(c *memberlist.Config) { c.EnableCompression = true }},
		{"encrypted", harness.NewKey(t, 256), 19 << 20, func(c *memberlist.Config) { c.EnableCompression = false }},
	} {
		t.Run(tc.name, func(t *testing.T) {
			other := &bigState{state: bytes.Repeat([]byte("state "), tc.size/6)}
			mc := memberlist.DefaultLANConfig()
			mc.Name, mc.BindAddr, mc.BindPort, mc.LogOutput = "other", "127.0.0.1", 0, other
			mc.Delegate, mc.PushPullInterval, mc.TCPTimeout = other, 100*time.Millisecond, 30*time.Second
			tc.edit(mc)
			mc.ProbeInterval = time.Hour // copying so much state can delay acks
			c := harness.Slow("ours")
			c.StreamTimeout = 30 * time.Second            // to pack so much takes a busy machine long
			c.SyncInterval, c.HealInterval = time.Hour, 0 // so that after the join only the other one begins exchanges
			if tc.key != "" {
				key, err := gossip.ParseKey(tc.key)
				if err != nil {
					t.Fatal(err)
				}
				mc.SecretKey = key
				if c.Keyring, err = gossip.NewKeyring(tc.key); err != nil {
					t.Fatal(err)
				}
			}
			m := harness.StartPlain(t, mc)
			n := harness.Start(t, c)
			if _, err := n.Join(t.Context(), []string{m.LocalNode().Address()}); err != nil {
				t.Fatal(err)
			}
			harness.Eventually(t, func() error {
				if other.begun.Load() < 2 {
					return errors.New("it cannot exchange its state with ours")
				}
				return nil
			})
		})
	}
}

// A stranger may not bring as much.
func TestStrangerWithMuchState(t *testing.T) {
	transporttest.NeedLoopbacks(t)
	n := harness.Start(t, harness.Quick("ours"))
	mc := memberlist.DefaultLANConfig()
	mc.Name, mc.BindAddr, mc.BindPort, mc.LogOutput = "other", "127.0.0.2", 0, io.Discard
	mc.EnableCompression = false
	mc.Delegate = &bigState{state: make([]byte, 5<<20)}
	m := harness.StartPlain(t, mc)
	if _, err := m.Join(harness.SeedOf(n)); err == nil { // it may not come to read why: it still writes when the stream is closed
		t.Error("it has joined")
	}
	harness.Eventually(t, func() error {
		if refused := n.Stats().Transport.Drops[transport.StreamRefused]; refused != 1 {
			return fmt.Errorf("%d streams were refused, want 1", refused)
		}
		return nil
	})
}
