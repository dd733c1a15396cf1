//go:build system

package memberlist_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"golang.org/x/sys/unix"

	"heartbeat/gossip/memberlist"
	"heartbeat/simulator/testtier"
)

// isolated runs each arm of a test in a child process with a network namespace of its own, after the setup commands.
func isolated(t *testing.T, setup string, f func(*testing.T, arm)) {
	const marker = "MEMBERLIST_TEST_ISOLATED"
	if os.Getenv(marker) != "" {
		both(t, f)
		return
	}
	testtier.Need(t, os.Getuid() == 0, "root")
	for _, program := range []string{"ip", "tc", "nft"} {
		testtier.NeedProgram(t, program)
	}
	t.Parallel()
	both(t, func(t *testing.T, _ arm) {
		t.Parallel()
		child := exec.Command("sh", "-ec", "ip link set lo up\n"+setup+"\nexec \"$@\"", "sh", os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env, child.SysProcAttr = append(os.Environ(), marker+"=1"), &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
		if out, err := child.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	})
}

func TestJoinOverASlowLink(t *testing.T) {
	testtier.System(t)
	const setup = "ip link set lo mtu 1500; tc qdisc add dev lo root tbf rate 1mbit burst 10kb latency 400ms"
	isolated(t, setup, func(t *testing.T, a arm) {
		var merged atomic.Bool
		state := make([]byte, 1_500_000)
		rand.Read(state)
		seed := a.listen(t, "a", func(c *memberlist.Config) { c.Delegate = sink{receive: func() { merged.Store(true) }} })
		join(t, a.listen(t, "b", func(c *memberlist.Config) { c.Delegate = sink{state: state} }), seed)
		if !eventually(merged.Load) {
			t.Error("the state did not arrive")
		}
	})
}

func TestBlockedPacketIsAnError(t *testing.T) {
	testtier.System(t)
	isolated(t, "nft 'add table t; add chain t out { type filter hook output priority 0; policy drop; }'", func(t *testing.T, a arm) {
		m := a.listen(t, "a", func(*memberlist.Config) {})
		err := m.SendBestEffort(m.LocalNode(), []byte(payload))
		if _, ok := errors.AsType[*net.OpError](err); !ok || !errors.Is(err, syscall.EPERM) {
			t.Errorf("got %v, want the socket's EPERM", err)
		}
	})
}

// A node that cannot confirm that its own socket works waits for memberlist's longest suspicion, here 800 s.
func TestSurvivorBehindNATOnSockets(t *testing.T) {
	testtier.System(t)
	isolated(t, "", func(t *testing.T, a arm) {
		survivor := a.listen(t, "a", func(c *memberlist.Config) {
			c.AdvertiseAddr = "127.0.0.9" // it does not listen there
			c.ProbeInterval, c.ProbeTimeout, c.SuspicionMaxTimeoutMult = 200*time.Millisecond, 100*time.Millisecond, 1000
		})
		join(t, survivor, a.listen(t, "b", func(c *memberlist.Config) { c.BindAddr = "127.0.0.2" }))
		const silence = "add table t; add chain t in { type filter hook input priority 0; }; add rule t in ip daddr 127.0.0.2 drop"
		if out, err := exec.Command("nft", silence).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		if !eventually(func() bool { return survivor.NumMembers() == 1 }) {
			t.Error("the peer is still listed")
		}
	})
}

func TestKernelWithoutIPv6(t *testing.T) {
	testtier.System(t)
	isolated(t, "", func(t *testing.T, a arm) {
		// The filter gives this process the error of a kernel that was booted with ipv6.disable=1.
		const load, equals, callNumber, firstArgument = unix.BPF_LD | unix.BPF_ABS, unix.BPF_JMP | unix.BPF_JEQ, 0, 16
		filter := []unix.SockFilter{
			{Code: load, K: callNumber}, {Code: equals, K: unix.SYS_SOCKET, Jf: 3},
			{Code: load, K: firstArgument}, {Code: equals, K: unix.AF_INET6, Jf: 1},
			{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EAFNOSUPPORT)},
			{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
		}
		program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
		_, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_TSYNC, uintptr(unsafe.Pointer(&program)))
		if _, err := net.Listen("tcp6", "[::1]:0"); !errors.Is(err, syscall.EAFNOSUPPORT) {
			t.Fatalf("IPv6 is not disabled: %v; seccomp: %v", err, errno)
		}
		wildcard := func(c *memberlist.Config) { c.BindAddr, c.AdvertiseAddr = "0.0.0.0", "127.0.0.1" }
		join(t, a.listen(t, "a", wildcard), a.listen(t, "b", wildcard))
	})
}

func TestMemberLimit(t *testing.T) {
	testtier.System(t)
	isolated(t, "", admitsTheLimit)
}

func admitsTheLimit(t *testing.T, a arm) {
	const limit = 65536 // as in the guide
	m := a.listen(t, "a", func(c *memberlist.Config) {
		c.ProbeInterval, c.GossipInterval, c.PushPullInterval = time.Hour, time.Hour, 0
	})
	self := m.LocalNode()
	pushPull := bytes.NewBuffer([]byte{6})
	encoder := codec.NewEncoder(pushPull, new(codec.MsgpackHandle))
	encoder.MustEncode(map[string]any{"Nodes": limit - 1})
	for i := range limit - 1 {
		encoder.MustEncode(map[string]any{
			"Name": fmt.Sprintf("n%05d", i), "Addr": []byte{127, 1, byte(i >> 8), byte(i)}, "Port": 7946,
			"Incarnation": 1, "Vsn": []byte{1, 5, 2, 0, 0, 0},
		})
	}
	conn, err := net.Dial("tcp", self.Address())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := pushPull.WriteTo(conn); err != nil {
		t.Fatal(err)
	}
	if _, err := io.Copy(io.Discard, conn); err != nil || m.NumMembers() != limit { // it closes after the merge
		t.Errorf("%d members, want %d; error %v", m.NumMembers(), limit, err)
	}
}
