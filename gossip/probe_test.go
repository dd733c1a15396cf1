package gossip

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/transport"
	"heartbeat/membership"
)

// restful nodes do not probe by themselves, but take as long over a probe as others.
func restful(c *Config) {
	judging(c)
	c.Engine = func(mc *memberlist.Config) { mc.ProbeInterval = time.Hour }
}

// accusedBy says whether the node has noted that it accuses the member.
func accusedBy(n *Node, member string) bool {
	for _, e := range n.Journal(member) {
		if e.Kind == membership.EntryAccused && e.By == n.cfg.Name {
			return true
		}
	}
	return false
}

// unheard is a transport whose packets may be lost while its streams work.
type unheard struct {
	*mutable
	dropped atomic.Bool
}

func (u *unheard) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	if u.dropped.Load() {
		return time.Now(), nil
	}
	return u.mutable.WriteToAddress(b, to)
}

// Whoever gives no sign of life by any way is accused, if somebody else has found the same or too few are left to ask; never one that runs.
func TestProbe(t *testing.T) {
	for _, tc := range []struct {
		name         string
		others       int // beside the two
		packets      bool
		streams      bool
		disabledTCP  bool
		want, accuse bool
	}{
		{name: "it runs", others: 1, packets: true, streams: true, want: true},
		{name: "it is silent", others: 1, accuse: true},
		{name: "it is silent, and there is nobody to ask", accuse: true},
		{name: "packets are blocked", others: 1, streams: true},
		{name: "packets are blocked, and streams do not count", others: 1, streams: true, disabledTCP: true, accuse: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			nodes := cluster(t, 1+tc.others, func(c *Config) {
				restful(c)
				c.DisableTCPProbes = tc.disabledTCP
			})
			inner, err := transport.New(transport.Config{Bind: host})
			if err != nil {
				t.Fatal(err)
			}
			tr := &unheard{mutable: newMutable(inner)}
			c := quick("probed")
			restful(&c)
			c.Transport = tr
			member := start(t, c)
			if _, err := member.Join(t.Context(), seedOf(nodes[0])); err != nil {
				t.Fatal(err)
			}
			for _, n := range append(nodes, member) {
				eventually(t, func() error { return wantCounts(n, 2+tc.others, 0, 0) })
			}
			tr.mute.Store(!tc.streams)
			tr.dropped.Store(!tc.packets)
			n := nodes[0]
			if got := n.parts().Prober.Probe(t.Context(), member.Self()); got != tc.want {
				t.Errorf("it has answered: %v, want %v", got, tc.want)
			}
			n.parts().Prober.Inquire(member.Self()).Insist(t.Context())
			if got := accusedBy(n, "probed"); got != tc.accuse {
				t.Errorf("it is accused: %v, want %v", got, tc.accuse)
			}
		})
	}
}

// A ping by a stream is answered by the member of that name alone, whatever the cluster's name and key.
func TestStreamPing(t *testing.T) {
	for _, cluster := range []string{"", "blue"} {
		for _, encrypted := range []bool{false, true} {
			t.Run(fmt.Sprintf("%q, encrypted: %v", cluster, encrypted), func(t *testing.T) {
				key := newKey(t, 128)
				begin := func(name string) *Node {
					c := quick(name)
					restful(&c)
					c.Cluster = cluster
					if encrypted {
						var err error
						if c.Keyring, err = NewKeyring(key); err != nil {
							t.Fatal(err)
						}
					}
					return start(t, c)
				}
				n, m := begin("n1"), begin("n2").Self()
				if !n.parts().Prober.AnswersStream(t.Context(), m, time.Now().Add(30*time.Second)) {
					t.Error("n2 runs, and does not answer")
				}
				m.Name = "n3"
				if n.parts().Prober.AnswersStream(t.Context(), m, time.Now().Add(30*time.Second)) {
					t.Error("n2 answers for n3")
				}
			})
		}
	}
}
