package detection

import (
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip"
	"heartbeat/gossip/internal/clustertest/harness"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// payloadNode is a bare memberlist whose acks have the payload that say returns; without say it has no PingDelegate at all.
func payloadNode(t *testing.T, name string, say func() []byte, join *gossip.Node) *memberlist.Memberlist {
	t.Helper()
	mc := memberlist.DefaultLocalConfig()
	mc.Name, mc.BindAddr, mc.BindPort = name, harness.Host, 0
	mc.Logger = log.New(io.Discard, "", 0)
	if say != nil {
		mc.Ping = sayer{say}
	}
	m := harness.StartPlain(t, mc)
	if _, err := m.Join([]string{harness.Detector(join).Address().String()}); err != nil {
		t.Fatal(err)
	}
	return m
}

type sayer struct{ say func() []byte }

func (s sayer) AckPayload() []byte { return s.say() }

func (sayer) NotifyPingComplete(*memberlist.Node, time.Duration, []byte) {}

// Whatever a peer says, at most one exchange a spacing comes of it, and what it says otherwise is not believed.
func TestHostileDigests(t *testing.T) {
	for name, say := range map[string]func(*rand.Rand) []byte{
		"random bytes": func(rng *rand.Rand) []byte {
			b := make([]byte, rng.IntN(64))
			for i := range b {
				b[i] = byte(rng.Uint32())
			}
			return b
		},
		"a huge count": func(*rand.Rand) []byte { return wire.Digest{Sum: 1, Held: wire.MaxHeld}.Encode() },
		"another one each time": func(rng *rand.Rand) []byte {
			return wire.Digest{Sum: rng.Uint64(), Held: rng.Uint32N(wire.MaxHeld)}.Encode()
		},
	} {
		harness.RunVirtual(t, name, func(t *testing.T) {
			var acks atomic.Int32
			n := harness.Start(t, harness.Quick("n1"))
			payloadNode(t, "liar", func() []byte { return say(rand.New(rand.NewPCG(1, uint64(acks.Add(1))))) }, n)
			began := time.Now()
			harness.Eventually(t, func() error {
				if got := acks.Load(); got < 20 {
					return fmt.Errorf("%d acks", got)
				}
				return nil
			})
			counts := n.Stats().Digest
			if most := uint64(time.Since(began)/harness.ConfigOf(n).ProbeInterval) + 1; counts.Syncs > most {
				t.Errorf("%d exchanges within %v: %+v", counts.Syncs, time.Since(began), counts)
			}
			if name != "random bytes" && counts.Mismatches == 0 {
				t.Errorf("nothing was compared: %+v", counts)
			}
			if err := harness.WantCounts(n, 2, 0, 0); err != nil {
				t.Error(err)
			}
		})
	}
}

// Plain memberlist nodes tell no digest: nothing is compared with them and nothing follows.
func TestDigestsBesidePlainNodes(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 2, func(c *gossip.Config) { c.SyncInterval = time.Hour })
		payloadNode(t, "plain", nil, nodes[0])
		for _, n := range nodes {
			harness.Eventually(t, func() error { return harness.WantCounts(n, 3, 0, 0) })
			harness.Eventually(t, func() error {
				if _, known := n.RTT("plain"); !known {
					return errors.New("it was not probed")
				}
				if c := n.Stats().Digest; c.Comparisons == 0 {
					return errors.New("nothing was compared")
				}
				return nil
			})
		}
		own, peers, err := nodes[0].AskDigests(t.Context())
		if err != nil || own.Held != 3 || len(peers) != 2 {
			t.Fatalf("%+v %+v %v", own, peers, err)
		}
		if p := peers[0]; p.Name != "n2" || !p.Asked || p.Silent || !p.Told || p.Digest.Held != 3 {
			t.Errorf("%+v", p)
		}
		if p := peers[1]; p.Name != "plain" || p.Silent || p.Told {
			t.Errorf("%+v", p)
		}
	})
}

func TestAskDigests(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		for _, encrypted := range []bool{false, true} {
			key, err := gossip.GenerateKey(256)
			if err != nil {
				t.Fatal(err)
			}
			nodes := harness.Cluster(t, 4, func(c *gossip.Config) {
				c.Cluster = "blue"
				c.SuspicionMult, c.VerdictRestart = 60, time.Minute // the dead one is to be held
				if encrypted {
					if c.Keyring, err = gossip.NewKeyring(key); err != nil {
						t.Fatal(err)
					}
				}
			})
			_ = nodes[3].Close() // it crashes
			// Its last acks may still be waiting to be read.
			_, _, _ = nodes[0].AskDigests(t.Context())
			own, peers, err := nodes[0].AskDigests(t.Context())
			if err != nil || len(peers) != 3 || own.Held != 4 {
				t.Fatalf("%+v %+v %v", own, peers, err)
			}
			for _, p := range peers[:2] {
				if p.Silent || !p.Told || p.Digest != own {
					t.Errorf("%+v, this node has %+v", p, own)
				}
			}
			if p := peers[2]; p.Name != "n4" || !p.Silent {
				t.Errorf("the dead one: %+v", p)
			}
			_ = nodes[0].Close()
			if _, _, err := nodes[0].AskDigests(t.Context()); !errors.Is(err, gossip.ErrClosed) {
				t.Errorf("after Close: %v", err)
			}
		}
		c := harness.Quick("off")
		c.SyncDigest = false
		n := harness.Start(t, c)
		if _, _, err := n.AskDigests(t.Context()); !errors.Is(err, gossip.ErrNoDigest) {
			t.Errorf("without digests: %v", err)
		}
		if n.Info().Digest != nil || harness.Delegate(n).AckPayload() != nil {
			t.Error("a node without digests tells one")
		}
	})
}

// What a node publishes is the digest of its view.
func TestDigestIsPublished(t *testing.T) {
	harness.InVirtualTime(t, func(t *testing.T) {
		nodes := harness.Cluster(t, 3, nil)
		if _, err := nodes[0].UpdateTags(t.Context(), map[string]string{"a": "b"}, nil); err != nil {
			t.Fatal(err)
		}
		harness.Eventually(t, func() error {
			want := *nodes[0].Info().Digest
			for _, n := range nodes {
				said, ok := wire.DecodeDigest(harness.Delegate(n).AckPayload())
				if got := (membership.Digest{Sum: said.Sum, Held: int(said.Held)}); !ok || got != want || got != *n.Info().Digest || got.Held != 3 {
					return fmt.Errorf("%s tells %+v, want %+v", harness.Name(n), got, want)
				}
			}
			return nil
		})
	})
}
