//go:build unix

package agent

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/memberlist"
	"github.com/rs/zerolog"

	"heartbeat/simulator/gossiptest"
)

// A peer that got an answer earlier would count a restarted agent toward its majority, without a readmission.
func TestAgentAnswersNoPeerWhileItLoadsItsSnapshot(t *testing.T) {
	s := resolve(t, "node.name=a", "api.address=", "data_dir="+t.TempDir(), "encryption.keyring=none")
	if err := os.WriteFile(filepath.Join(s.DataDir, snapshotName), []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := processMetrics(); err != nil { // they outlive the bubble
		t.Fatal(err)
	}
	gossiptest.Run(t, 1, func(t *testing.T, network *gossiptest.Network) {
		addr := &net.UDPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 7946}
		s.Gossip.Transport = network.Host(addr.String()).Transport()
		cfg := memberlist.DefaultLANConfig()
		cfg.Name = "peer"
		cfg.Label = s.Gossip.Cluster
		cfg.LogOutput = io.Discard
		cfg.Transport = network.Host("10.0.0.2:7946").Transport()
		peer, err := memberlist.Create(cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = peer.Shutdown() }()
		wantAnswers := func(when string, want bool) {
			_, byUDP := peer.Ping("a", addr)
			_, byTCP := peer.Join([]string{addr.String()})
			if (byUDP == nil) != want || (byTCP == nil) != want {
				t.Errorf("%s, a ping has the error %v, and a join %v", when, byUDP, byTCP)
			}
		}

		asked := false
		duringLoad := zerolog.HookFunc(func(_ *zerolog.Event, _ zerolog.Level, message string) {
			if strings.Contains(message, "relies on the seeds alone") { // the warning about the damage
				asked = true
				wantAnswers("during the load", false)
			}
		})
		a := &agent{opts: Options{Settings: s}, settings: s, log: zerolog.New(io.Discard).Hook(duringLoad)}
		defer a.release()
		if err := a.start(t.Context()); err != nil || !asked {
			t.Fatalf("the start has the error %v; it warned of the snapshot: %v", err, asked)
		}
		wantAnswers("after the load", true)
	})
}
