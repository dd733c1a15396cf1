package memberlist_test

import (
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"heartbeat/gossip/memberlist"
	"heartbeat/simulator/testtier"
)

// sink is a delegate that calls a function for each message and each remote state.
type sink struct {
	state   []byte
	receive func()
}

func (s sink) NotifyMsg([]byte)              { s.receive() }
func (s sink) MergeRemoteState([]byte, bool) { s.receive() }
func (s sink) LocalState(bool) []byte        { return s.state }
func (sink) NodeMeta(int) []byte             { return nil }
func (sink) GetBroadcasts(int, int) [][]byte { return nil }

// listen starts a member on the library's default transport.
func (a arm) listen(t testing.TB, name string, configure func(*memberlist.Config)) list {
	conf := memberlist.DefaultLANConfig()
	conf.Name, conf.BindAddr, conf.BindPort, conf.LogOutput = name, "127.0.0.1", 0, io.Discard
	conf.TCPTimeout = 2 * time.Minute
	configure(conf)
	return a.create(t, conf, memberlist.Options{})
}

func join(t testing.TB, m, seed list) {
	t.Helper()
	if _, err := m.Join([]string{seed.LocalNode().Name + "/" + seed.LocalNode().Address()}); err != nil {
		t.Fatal(err)
	}
}

func TestSendReliableReachesABusyReceiver(t *testing.T) {
	testtier.System(t)
	const messages = 1500 // more than the streams that an agent accepts at once
	both(t, func(t *testing.T, a arm) {
		var received atomic.Int64
		release := make(chan struct{})
		configure := func(c *memberlist.Config) {
			c.Label, c.EnableCompression = "app", false
			c.Delegate = sink{receive: func() { <-release; received.Add(1) }}
		}
		from, to := a.listen(t, "a", configure), a.listen(t, "b", configure)
		join(t, from, to)
		for i := range messages {
			if err := from.SendReliable(to.LocalNode(), []byte(payload)); err != nil {
				t.Fatalf("message %d: %v", i, err)
			}
		}
		join(t, a.listen(t, "c", configure), to)
		close(release)
		if !eventually(func() bool { return received.Load() == messages }) {
			t.Errorf("%d of %d messages arrived", received.Load(), messages)
		}
	})
}

// BenchmarkThroughput counts delivered messages. The libraries take turns, so that other load slows both alike.
func BenchmarkThroughput(b *testing.B) {
	const batch = 50 // fits into the smallest receive buffer
	for method, send := range map[string]func(list, *memberlist.Node, []byte) error{
		"SendReliable": list.SendReliable, "SendBestEffort": list.SendBestEffort,
	} {
		for _, setting := range []string{"default", "uncompressed", "encrypted"} {
			b.Run(method+"/"+setting, func(b *testing.B) {
				var message []byte
				for i := 0; len(message) < 500; i++ {
					message = fmt.Appendf(message, `{"key":"k%d","value":%d}`, i, i*7919)
				}
				arrived := make(chan struct{}, batch)
				configure := func(c *memberlist.Config) {
					c.Delegate = sink{receive: func() { arrived <- struct{}{} }}
					if c.EnableCompression = setting != "uncompressed"; setting == "encrypted" {
						c.SecretKey = key(1)
					}
				}
				pairs, took := map[arm][2]list{}, map[arm]float64{}
				for _, a := range []arm{plain, ours} {
					pairs[a] = [2]list{a.listen(b, "a", configure), a.listen(b, "b", configure)}
					join(b, pairs[a][0], pairs[a][1])
				}
				for b.Loop() {
					for a, pair := range pairs {
						to, lost, began := pair[1].LocalNode(), time.After(time.Minute), time.Now()
						for range batch {
							if err := send(pair[0], to, message); err != nil {
								b.Fatal(err)
							}
						}
						for range batch {
							select {
							case <-arrived:
							case <-lost:
								b.Fatalf("%s lost a message", a)
							}
						}
						took[a] += time.Since(began).Seconds()
					}
				}
				b.ReportMetric(float64(b.N*batch)/took[plain], "upstream-msg/s")
				b.ReportMetric(took[plain]/took[ours], "of-upstream")
			})
		}
	}
}
