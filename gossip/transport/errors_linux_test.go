package transport

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"

	"heartbeat/gossip/transport/transporttest"
	"heartbeat/simulator/testtier"
)

// inNamespace runs f on a thread of its own in a fresh network namespace, which ends with the sockets that f opens there. f gets
// its loopback interface, which is down.
func inNamespace(t *testing.T, f func(*lo)) {
	t.Helper()
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // and never unlocked: the thread ends here
		ns, err := netns.New()
		if err != nil {
			done <- fmt.Errorf("a network namespace of one's own (root): %w", err)
			return
		}
		defer ns.Close()
		handle, err := netlink.NewHandleAt(ns)
		if err != nil {
			done <- err
			return
		}
		defer handle.Close()
		link, err := handle.LinkByName("lo")
		if err != nil {
			done <- err
			return
		}
		f(&lo{t, handle, link})
		done <- nil
	}()
	err := <-done
	testtier.Need(t, err == nil, fmt.Sprint(err))
}

// lo is a loopback interface.
type lo struct {
	t      *testing.T
	handle *netlink.Handle
	link   netlink.Link
}

func (l *lo) setUp(up bool) {
	set := l.handle.LinkSetDown
	if up {
		set = l.handle.LinkSetUp
	}
	if err := set(l.link); err != nil {
		l.t.Errorf("setting lo (up %v): %v", up, err)
	}
}

// readdress takes an address away and gives another one; "" stands for none.
func (l *lo) readdress(old, now string) {
	for address, change := range map[string]func(netlink.Link, *netlink.Addr) error{old: l.handle.AddrDel, now: l.handle.AddrAdd} {
		if address == "" {
			continue
		}
		addr, err := netlink.ParseAddr(address + "/32")
		if err == nil {
			err = change(l.link, addr)
		}
		if err != nil {
			l.t.Errorf("%s on lo: %v", address, err)
		}
	}
}

// arrives sends packets until one arrives.
func arrives(t *testing.T, from, to *Transport) {
	t.Helper()
	transporttest.Eventually(t, "a packet arrives", func() bool {
		if _, err := from.WriteTo([]byte{msgUser, 'x'}, at(to, "127.0.0.1")); err != nil {
			t.Fatalf("sending: %v", err)
		}
		select {
		case <-to.PacketCh():
			return true
		case <-time.After(20 * time.Millisecond):
			return false
		}
	})
}

// Packets to dead neighbors stay in the socket's buffer until ARP gives up.
func TestAFullSendBufferDropsInsteadOfBlocking(t *testing.T) {
	testtier.System(t)
	inNamespace(t, func(lo *lo) {
		lo.setUp(true)
		near := &netlink.Veth{Name: "near", Flags: net.FlagUp, PeerName: "far"}
		far := &netlink.Veth{Name: "far"}
		addr, _ := netlink.ParseAddr("10.9.0.1/24")
		if err := errors.Join(lo.handle.LinkAdd(near), lo.handle.LinkSetUp(far), lo.handle.AddrAdd(near, addr)); err != nil {
			t.Error(err)
			return
		}
		tr := open(t, Config{Bind: "10.9.0.1", Logger: zerolog.Nop()})
		if err := tr.socks.Load().udp.SetWriteBuffer(64 << 10); err != nil {
			t.Error(err)
		}
		overflows := 0
		tr.SetOverflowed(func() { overflows++ })
		for i := range 200 {
			if _, err := tr.WriteTo(make([]byte, 1400), fmt.Sprintf("10.9.0.%d:7946", 2+i%10)); err != nil {
				t.Error(err)
			}
		}
		if lost := tr.Stats().Drops[PacketSendLost]; overflows == 0 || lost < uint64(overflows) {
			t.Errorf("%d overflows were reported, and %d packets counted as lost", overflows, lost)
		}
	})
}

// An interface that goes down loses packets and refuses streams. When it is up again all works as before, without a new socket.
func TestInterfaceDownAndUp(t *testing.T) {
	testtier.System(t)
	inNamespace(t, func(lo *lo) {
		lo.setUp(true)
		a, b := open(t, Config{Logger: zerolog.Nop()}), open(t, Config{Logger: zerolog.Nop()})
		arrives(t, a, b)
		lo.setUp(false)
		for range 3 {
			if _, err := a.WriteTo([]byte{msgUser, 'd'}, at(b, "127.0.0.1")); err != nil {
				t.Errorf("sending while the interface is down: %v", err)
			}
		}
		if conn, err := a.DialTimeout(at(b, "127.0.0.1"), 200*time.Millisecond); err == nil {
			conn.Close()
			t.Error("a stream opens while the interface is down")
		}
		lo.setUp(true)
		for sent := []byte{msgUser, 'u'}; ; { // what was sent before is read before it
			if _, err := a.WriteTo(sent, at(b, "127.0.0.1")); err != nil {
				t.Fatalf("sending after the interface is up again: %v", err)
			}
			got := receiveOne(t, b)
			if got.Buf[1] == 'd' {
				t.Errorf("a packet has arrived that was sent while the interface was down")
			}
			if got.Buf[1] == 'u' {
				break
			}
		}
		arrives(t, b, a)
		conn, err := a.DialTimeout(at(b, "127.0.0.1"), 5*time.Second)
		if err != nil {
			t.Fatalf("dialling after the interface is up again: %v", err)
		}
		conn.Close()
	})
}

// Bound to an interface, the transport moves with its address, and its user notices nothing.
func TestTheSocketsFollowTheInterface(t *testing.T) {
	testtier.System(t)
	inNamespace(t, func(lo *lo) {
		lo.setUp(true)
		lo.readdress("", "10.0.0.5")
		a, b := open(t, Config{Bind: "lo", Logger: zerolog.Nop()}), open(t, Config{Bind: "127.0.0.1", Logger: zerolog.Nop()})
		follow := func(want string) {
			t.Helper()
			addr, err := a.Follow()
			if ip, _, errFinal := a.FinalAdvertiseAddr("", 0); err != nil || errFinal != nil || addr.String() != want || ip.String() != want {
				t.Fatalf("it is at %v and advertises %v, errors %v and %v; want %s", addr, ip, err, errFinal, want)
			}
			conn, err := b.DialTimeout(at(a, want), 5*time.Second)
			if err != nil {
				t.Fatal(err)
			}
			conn.Close()
			transporttest.Eventually(t, "a packet arrives at "+want, func() bool {
				if _, err := b.WriteTo([]byte{msgUser, 'x'}, at(a, want)); err != nil {
					t.Fatal(err)
				}
				select {
				case <-a.PacketCh():
					return true
				case <-time.After(20 * time.Millisecond):
					return false
				}
			})
			arrives(t, a, b)
		}
		follow("10.0.0.5")
		lo.readdress("10.0.0.5", "10.0.0.6")
		follow("10.0.0.6")
		lo.readdress("10.0.0.6", "")
		follow("127.0.0.1")

		if _, err := open(t, Config{Bind: "127.0.0.2", Logger: zerolog.Nop()}).Follow(); err != nil {
			t.Errorf("bound to an address that no list names: %v", err)
		}
		lo.readdress("", "10.0.0.7")
		fixed := open(t, Config{Bind: "10.0.0.7", Logger: zerolog.Nop()})
		for _, gone := range []bool{false, true, false} {
			if _, err := fixed.Follow(); errors.Is(err, ErrAddressGone) != gone || !gone && err != nil {
				t.Errorf("its only address is gone %v: %v", gone, err)
			}
			if gone {
				lo.readdress("", "10.0.0.7")
			} else {
				lo.readdress("10.0.0.7", "")
			}
		}
	})
}

// A machine that has only loopback is there, whether or not anybody has asked before.
func TestFollowBeforeAnybodyAsksForTheAddress(t *testing.T) {
	testtier.System(t)
	inNamespace(t, func(lo *lo) {
		lo.setUp(true)
		if addr, err := open(t, Config{Bind: "0.0.0.0", Logger: zerolog.Nop()}).Follow(); err != nil || !addr.IsLoopback() {
			t.Errorf("it is at %v, %v", addr, err)
		}
	})
}

// A closed port answers by ICMP. The error belongs to a packet of the past and must not hit a later one, nor end the receiving.
func TestRefusedByICMP(t *testing.T) {
	a, b := open(t, Config{Logger: zerolog.Nop()}), open(t, Config{Logger: zerolog.Nop()})
	began := time.Now()
	closed := open(t, Config{Logger: zerolog.Nop()})
	nobody := at(closed, "127.0.0.1")
	if err := closed.Shutdown(); err != nil {
		t.Fatal(err)
	}
	for range 20 {
		if _, err := a.WriteTo([]byte{msgUser}, nobody); err != nil {
			t.Fatalf("sending to a closed port: %v", err)
		}
		arrives(t, b, a)
		arrives(t, a, b)
	}
	if drops := a.Stats().Drops; drops[PacketReceiveError]+drops[PacketSendLost] != 0 {
		t.Errorf("refusals have cost packets: %v", drops)
	}
	if !a.Refused(netip.MustParseAddrPort(nobody), began) {
		t.Error("the kernel has not reported a refusal")
	}
}

// While many packets go to closed ports, not one to a live peer is lost for the answers, nor does the receiving pause.
func TestRefusalsCostNothing(t *testing.T) {
	a, b := open(t, Config{Logger: zerolog.Nop()}), open(t, Config{Logger: zerolog.Nop()})
	closed := open(t, Config{Logger: zerolog.Nop()})
	nobody := at(closed, "127.0.0.1")
	if err := closed.Shutdown(); err != nil {
		t.Fatal(err)
	}
	const packets = 3000
	var senders sync.WaitGroup
	for _, to := range []string{nobody, nobody, at(b, "127.0.0.1"), at(b, "127.0.0.1")} {
		senders.Go(func() {
			for range packets {
				if _, err := a.WriteTo([]byte{msgUser}, to); err != nil {
					t.Errorf("sending to %s: %v", to, err)
				}
			}
		})
	}
	senders.Wait()
	if s := a.Stats(); s.Drops[PacketSendLost]+s.Drops[PacketReceiveError] != 0 || s.PacketsOut != 4*packets {
		t.Errorf("of %d packets %d were sent; errors: %v", 4*packets, s.PacketsOut, s.Drops)
	}
}

// The kernel has no room for what is sent: packets are lost and counted, and the next ones go.
func TestSendBufferFull(t *testing.T) {
	a, b := open(t, Config{Logger: zerolog.Nop()}), open(t, Config{Logger: zerolog.Nop()})
	if err := a.socks.Load().udp.SetWriteBuffer(1); err != nil { // the kernel makes it its smallest, some 4 KiB
		t.Fatal(err)
	}
	large := make([]byte, 60000)
	large[0] = msgUser
	_, err := a.WriteTo(large, at(b, "127.0.0.1"))
	if err != nil && !errors.Is(err, syscall.EMSGSIZE) {
		t.Errorf("sending more than the socket holds: %v", err)
	}
	arrives(t, a, b)
}

// The listener gets no descriptors for a while: it says so, counts it, and accepts again afterwards.
func TestNoDescriptorsForAWhile(t *testing.T) {
	var log bytes.Buffer
	tr := open(t, Config{Logger: zerolog.New(&log)})
	client, err := net.Listen("tcp", "127.0.0.1:0") // so that the poller and its descriptors exist
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	var was syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &was); err != nil {
		t.Fatal(err)
	}
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(fd)
	// Any higher limit would let the listener reuse a descriptor that an earlier test closes late.
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: 0, Max: was.Max}); err != nil {
		t.Fatal(err)
	}
	restore := func() {
		if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &was); err != nil {
			t.Error(err)
		}
	}
	defer restore()
	if err := syscall.Connect(fd, &syscall.SockaddrInet4{Port: tr.Port(), Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		t.Fatal(err)
	}
	waitDrops(t, tr, StreamAcceptError, 3)
	restore()
	// An accept that began before the limit fell can take the first stream, so only a later one shows the recovery.
	later, err := net.Dial("tcp", at(tr, "127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	defer later.Close()
	transporttest.Eventually(t, "both streams are accepted", func() bool { return tr.Stats().StreamsOpen == 2 })
	if err := tr.Shutdown(); err != nil {
		t.Error(err)
	}
	if text := log.String(); strings.Count(text, "\n") != 2 || !strings.Contains(text, "raise its limit") || !strings.Contains(text, "accepts connections again") {
		t.Errorf("the log has %q, want a line with the cause and one that it is over", text)
	}
}

// A dial that nobody answers ends with its timeout.
func TestDialIsBounded(t *testing.T) {
	tr := open(t, Config{Logger: zerolog.Nop()})
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(fd)
	err = errors.Join(syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}), syscall.Listen(fd, 0))
	if err != nil {
		t.Fatal(err)
	}
	name, err := syscall.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	addr := fmt.Sprintf("127.0.0.1:%d", name.(*syscall.SockaddrInet4).Port)
	transporttest.Eventually(t, "the backlog is full, and a dial times out", func() bool {
		conn, err := tr.DialTimeout(addr, 100*time.Millisecond)
		if err == nil {
			t.Cleanup(func() { conn.Close() })
			return false
		}
		var timeout net.Error
		if !errors.As(err, &timeout) || !timeout.Timeout() || !strings.Contains(err.Error(), addr) {
			t.Errorf("dialling: %v", err)
		}
		return true
	})
}

// An answer that the engine is giving when the shutdown begins is given to its end; one that takes too long is cut.
func TestShutdownLetsAnswersEnd(t *testing.T) {
	transporttest.NeedLoopbacks(t)
	a, b := open(t, Config{Logger: zerolog.Nop()}), open(t, Config{Bind: "127.0.0.2", Logger: zerolog.Nop()})
	conn, err := a.DialTimeout(at(b, "127.0.0.2"), time.Second)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Write([]byte{msgPing}); err != nil {
		t.Fatal(err)
	}
	inbound := nextStream(t, b)
	if _, err := inbound.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- b.Shutdown() }()
	transporttest.Eventually(t, "the shutdown has begun", func() bool {
		_, err := b.DialTimeout("127.0.0.1:9", time.Second)
		return errors.Is(err, errDown)
	})
	answer := []byte{msgAck, 0x81, 0xa5, 'S', 'e', 'q', 'N', 'o', 1}
	if _, err := inbound.Write(answer); err != nil {
		t.Errorf("writing the answer: %v", err)
	}
	if err := inbound.Close(); err != nil {
		t.Error(err)
	}
	if err := <-ended; err != nil {
		t.Error(err)
	}
	if err := conn.SetReadDeadline(time.Now().Add(10 * time.Second)); err != nil {
		t.Fatal(err)
	}
	got := make([]byte, len(answer))
	if n, err := conn.Read(got); err != nil || string(got[:n]) != string(answer) {
		t.Errorf("read %q, error %v", got, err)
	}
}
