//go:build unix

package e2e

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"heartbeat/cmd/heartbeat/internal/test/testport"
	"heartbeat/gossip"
	"heartbeat/simulator/testtier"
)

// killLast kills the last agent, waits for its verdict, and returns the address that it had.
func killLast(t *testing.T, agents []*agent) netip.AddrPort {
	t.Helper()
	last := agents[len(agents)-1]
	addr := last.gossipAddress()
	last.signal(syscall.SIGKILL)
	awaitExit(t, last.name, last.done)
	eventually(t, agents[0].sees(len(agents)-1, 1, 0))
	return addr
}

func (a *agent) gossipAddress() netip.AddrPort {
	a.t.Helper()
	info, err := a.client.Info(a.t.Context())
	if err != nil {
		a.t.Fatal(err)
	}
	return netip.MustParseAddrPort(info.Advertise)
}

func TestWhySaysWhatHasTheAddressNow(t *testing.T) {
	t.Parallel()
	agents := startCluster(t, 3)
	n1, port := agents[0], fmt.Sprint("NETWORK_PORT=", killLast(t, agents).Port())
	eventually(t, n1.prints("Now:  the host of n3 is up and refuses packets, so its agent is not running\nNext: start the agent there; if it "+
		"runs, check the firewall; only if it is gone for good, run: heartbeat force-leave n3", "why", "n3"))

	for _, c := range []struct{ name, setting, want string }{
		{"n3", "ENCRYPTION_KEYRING=" + keyring(t), "a node with another key"},
		{"other", "CLUSTER_SEEDS=", `an agent named \"other\"`},
	} {
		stranger := newAgent(t, c.name, port, c.setting)
		stranger.start()
		eventually(t, n1.prints(c.want, "why", "n3", "--format", "json"))
		if err := stranger.stop(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestWhyShowsThatAnotherHostHasTheName(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents := startCluster(t, 3)
	former := killLast(t, agents)
	heir := newAgent(t, "n3", "CLUSTER_SEEDS="+agents[0].gossipAddress().String()).start()
	eventually(t, agents[0].sees(3, 0, 0))
	out, _ := agents[0].command("why", "n3")
	wantIn(t, out, former.String(), heir.Advertise, "another host has taken its name")
}

func TestNamesThatDifferInCaseAreReported(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	lower := newAgent(t, "db")
	newAgent(t, "DB", "CLUSTER_SEEDS="+lower.start().Advertise).start()
	eventually(t, lower.reports("names_differ_in_case"))
}

func TestStrangersPacketsAreNotThoseOfADeadMember(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents := startCluster(t, 3, "ENCRYPTION_KEYRING=none")
	n1, target := agents[0], net.UDPAddrFromAddrPort(agents[0].gossipAddress())
	cfg := memberlist.DefaultLANConfig()
	cfg.Name, cfg.LogOutput = "p3", io.Discard
	cfg.BindAddr, cfg.BindPort = "127.0.0.1", int(killLast(t, agents).Port())
	cfg.UDPBufferSize = 1 // no room for its gossip: as a member, it would own the address for another reason
	stranger, err := memberlist.Create(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = stranger.Shutdown() })
	eventually(t, n1.logged("now has the address of a failed member"))

	// The wrong report needs packets well after the verdict, and a test of the link that they prompt.
	end := time.Now().Add(15 * time.Second)
	eventually(t, func() error {
		if _, err := stranger.Ping("n1", target); err != nil {
			return err
		}
		out, _ := n1.command("status")
		if strings.Contains(out, "can still send") {
			t.Fatal(out)
		}
		if time.Now().Before(end) {
			return errors.New("still watching")
		}
		return nil
	})
	eventually(t, n1.sees(2, 1, 0))
	eventually(t, n1.prints(`another memberlist program, named "p3"`, "why", "n3"))
}

// The probe of a silent member takes longer than the timeout.
func TestShortTimeoutDoesNotBlameTheAgent(t *testing.T) {
	testtier.System(t)
	t.Parallel()
	agents := startCluster(t, 3, "VERDICT_STALL=10m")
	n1 := agents[0]
	agents[2].signal(syscall.SIGSTOP)
	eventually(t, n1.shows("suspect", "members"))
	for _, format := range []string{"json", "table"} {
		wantIn(t, n1.succeed("why", "n3", "--timeout", "1s", "-o", format), "n3 has been suspect")
	}
}

// userState counts the exchanges that deliver state to a program on plain memberlist.
type userState struct{ received atomic.Int32 }

func (*userState) NodeMeta(int) []byte             { return nil }
func (*userState) NotifyMsg([]byte)                {}
func (*userState) GetBroadcasts(_, _ int) [][]byte { return nil }
func (*userState) LocalState(bool) []byte          { return nil }
func (s *userState) MergeRemoteState([]byte, bool) { s.received.Add(1) }

func TestKeyedMemberlistGetsNoForeignState(t *testing.T) {
	t.Parallel()
	for _, compress := range []bool{false, true} {
		path := filepath.Join(t.TempDir(), "keyring.json")
		if _, err := gossip.CreateKeyring(path, base64.StdEncoding.EncodeToString(plainSeedKey)); err != nil {
			t.Fatal(err)
		}
		seed := newAgent(t, "n1", "ENCRYPTION_KEYRING="+path).start().Advertise
		var state userState
		cfg := memberlist.DefaultLANConfig()
		cfg.Name, cfg.BindAddr, cfg.BindPort = "plain", "127.0.0.1", testport.Reserve(t, "127.0.0.1")
		cfg.SecretKey, cfg.Delegate, cfg.EnableCompression, cfg.LogOutput = plainSeedKey, &state, compress, io.Discard
		plain, err := memberlist.Create(cfg)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = plain.Shutdown() })
		for range 3 {
			if _, err := plain.Join([]string{seed}); err != nil {
				t.Fatal(err)
			}
		}
		if n := state.received.Load(); n > 0 {
			t.Errorf("with compression %v, %d exchanges delivered the agent's records", compress, n)
		}
	}
}
