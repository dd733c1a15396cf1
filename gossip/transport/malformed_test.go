package transport

import (
	"bytes"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/gossip/wire"
)

type acceptMerges struct{}

func (acceptMerges) NotifyMerge([]*memberlist.Node) error { return nil }

// The transport or memberlist itself must reject each stream. The empty one, encrypted, crashes an unguarded
// memberlist.
func TestMalformedStreamsAreRejected(t *testing.T) {
	join := func(member any) []byte { return message(t, msgPushPull, pushPullHeader{1, 0, true}, member) }
	short := aMember("short")
	short.Vsn = short.Vsn[:3]
	streams := [][]byte{
		join(short), join(map[string]any{"Name": "none"}), join(map[string]any{}), join(nil), join([]any{}),
		join(map[string]any{"Name": "array", "Vsn": []int{1}}), join(map[string]any{"XVsn": "123456"}),
		append(message(t, msgPushPull, pushPullHeader{1, 0, true}), "\x82\xa3Vsn\xa6123456\xa3Vsn\xa11"...),
		append(message(t, msgPushPull, pushPullHeader{1, 0, true}), "\x81\xa4Deep"+strings.Repeat("\x91", 60_000)+"\x00"...),
		message(t, msgUser, map[string]int64{"UserMsgLen": 1 << 62}), {},
	}
	for _, key := range [][]byte{nil, bytes.Repeat([]byte{1}, 16)} {
		tr, err := New(Config{Bind: "127.0.0.1", Label: "app"})
		if err != nil {
			t.Fatal(err)
		}
		tr.SetKeys(func() [][]byte { return [][]byte{key} })
		conf := memberlist.DefaultLANConfig()
		conf.Transport, conf.Label, conf.SecretKey, conf.Merge, conf.LogOutput = tr, "app", key, acceptMerges{}, io.Discard
		conf.ProbeInterval, conf.GossipInterval, conf.PushPullInterval = 0, 0, 0
		m, err := memberlist.Create(conf)
		if err != nil {
			t.Fatal(err)
		}
		defer m.Shutdown()
		send := func(content []byte) {
			stream, err := wire.WrapStream(content, "app", key)
			if err != nil {
				t.Fatal(err)
			}
			conn, err := net.DialTCP("tcp", nil, net.TCPAddrFromAddrPort(tr.Loopback()))
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			_ = conn.SetDeadline(time.Now().Add(time.Minute))
			_, _ = conn.Write(stream) // a refusal may reset the connection
			_ = conn.CloseWrite()
			_, _ = io.Copy(io.Discard, conn)
		}
		for _, content := range streams {
			send(content)
			send(pack(t, content))
		}
		if send(pack(t, join(aMember("valid")))); m.NumMembers() != 2 {
			t.Errorf("members %v, want only the valid one beside this node", m.Members())
		}
	}
}
