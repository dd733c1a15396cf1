package memberlist_test

import (
	"io"
	"sync/atomic"
	"testing"
	"time"

	"heartbeat/gossip/memberlist"
)

// busyReceiver handles no message until it is released.
type busyReceiver struct {
	release  chan struct{}
	received atomic.Int64
}

func (r *busyReceiver) NotifyMsg([]byte) {
	<-r.release
	r.received.Add(1)
}

func (*busyReceiver) NodeMeta(int) []byte             { return nil }
func (*busyReceiver) GetBroadcasts(int, int) [][]byte { return nil }
func (*busyReceiver) LocalState(bool) []byte          { return nil }
func (*busyReceiver) MergeRemoteState([]byte, bool)   {}

// The test uses real sockets, because only the default transport could shed streams.
func TestSendReliableReachesABusyReceiver(t *testing.T) {
	const messages = 1500 // more than the streams that an agent accepts at once
	receiver := &busyReceiver{release: make(chan struct{})}
	create := func(name string, delegate memberlist.Delegate) *memberlist.Memberlist {
		conf := memberlist.DefaultLANConfig()
		conf.Name, conf.BindAddr, conf.BindPort, conf.Label = name, "127.0.0.1", 0, "app"
		conf.Delegate, conf.LogOutput, conf.EnableCompression = delegate, io.Discard, false
		m, err := memberlist.Create(conf)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = m.Shutdown() })
		return m
	}
	from, to := create("a", nil), create("b", receiver)
	if _, err := from.Join([]string{to.LocalNode().Address()}); err != nil {
		t.Fatal(err)
	}
	for i := range messages {
		if err := from.SendReliable(to.LocalNode(), []byte(payload)); err != nil {
			t.Errorf("message %d: %v", i, err)
			break
		}
	}
	close(receiver.release)
	for deadline := time.Now().Add(30 * time.Second); receiver.received.Load() < messages; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%d of %d messages arrived", receiver.received.Load(), messages)
		}
	}
}
