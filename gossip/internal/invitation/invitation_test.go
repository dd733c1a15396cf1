package invitation

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
)

var dial = new(net.Dialer).DialContext

const testKey = "EBESExQVFhcYGRobHB0eHw=="

func newTestIssuer() *Issuer {
	return NewIssuer(func() Grant { return Grant{Keys: []string{testKey}, Cluster: "shop"} }, zerolog.Nop())
}

func issue(t testing.TB, i *Issuer, uses int) Code {
	inv, err := i.Issue(uses, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	return inv.Code
}

// listen runs handle for each connection to the address that it returns.
func listen(t *testing.T, handle func(net.Conn) error) netip.AddrPort {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	t.Cleanup(func() { ln.Close(); all.Wait() })
	all.Go(func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			all.Go(func() {
				defer conn.Close()
				if handle(conn) != nil { // as the transport does, so that no reset overtakes an alert
					conn.(*net.TCPConn).CloseWrite()
					io.Copy(io.Discard, conn)
				}
			})
		}
	})
	return ln.Addr().(*net.TCPAddr).AddrPort()
}

func redeem(t *testing.T, addr netip.AddrPort, code Code, ticket string) (got Grant, err error) {
	err = Redeem(t.Context(), dial, []netip.AddrPort{addr}, code, Claim{Node: "n2", Ticket: ticket}, func(g Grant) error {
		got = g
		return nil
	})
	return got, err
}

func TestCodeAdmitsItsUsesAndAWrongOneSpendsNone(t *testing.T) {
	i := newTestIssuer()
	addr, code := listen(t, i.Serve), issue(t, i, 2)
	issue(t, i, 1) // the port stays open
	if _, err := redeem(t, addr, newCode(), "a"); !errors.Is(err, ErrRefused) {
		t.Errorf("a wrong code: %v", err)
	}
	for _, ticket := range []string{"a", "b"} {
		if got, err := redeem(t, addr, code, ticket); err != nil || got.Keys[0] != testKey || got.Cluster != "shop" {
			t.Fatalf("got %v, %v", got, err)
		}
	}
	for _, ticket := range []string{"a", "c"} {
		if _, err := redeem(t, addr, code, ticket); !errors.Is(err, ErrRefused) {
			t.Errorf("a spent code with ticket %s: %v", ticket, err)
		}
	}
}

// An eavesdropper learns the ID.
func TestEachEndProvesThatItKnowsTheCode(t *testing.T) {
	i := newTestIssuer()
	addr, code := listen(t, i.Serve), issue(t, i, 1)
	for name, own := range map[string]func() (*tls.Config, error){
		"another code":     func() (*tls.Config, error) { return newCode().tlsConfig(newcomer, issuer) },
		"the issuer's key": func() (*tls.Config, error) { return code.tlsConfig(issuer, issuer) },
		"no certificate":   func() (*tls.Config, error) { return &tls.Config{InsecureSkipVerify: true}, nil },
		"TLS 1.2": func() (*tls.Config, error) {
			cfg, err := code.tlsConfig(newcomer, issuer)
			cfg.MinVersion, cfg.MaxVersion = tls.VersionTLS12, tls.VersionTLS12
			return cfg, err
		},
	} {
		cfg, _ := own()
		cfg.ServerName, cfg.VerifyConnection = code.ID(), nil
		if conn, err := tls.Dial("tcp", addr.String(), cfg); err == nil {
			io.WriteString(conn, `{"ticket": "x"} {}`)
			if answer, _ := io.ReadAll(conn); len(answer) > 0 {
				t.Errorf("a newcomer with %s got %q", name, answer)
			}
			conn.Close()
		}
	}
	impostor := listen(t, func(conn net.Conn) error {
		cfg, _ := newCode().tlsConfig(issuer, newcomer)
		cfg.VerifyConnection = nil
		_, err := io.WriteString(tls.Server(conn, cfg), `{"keys": ["`+testKey+`"]}`)
		return errors.Join(err, io.EOF)
	})
	if got, err := redeem(t, impostor, code, "a"); !errors.Is(err, ErrRefused) {
		t.Errorf("an impostor has granted %v, %v", got, err)
	}
	if _, err := redeem(t, addr, code, "a"); err != nil {
		t.Errorf("after the wrong handshakes: %v", err)
	}
}

// taped records both directions of a connection.
type taped struct {
	net.Conn
	in, out *bytes.Buffer
}

func (c taped) Read(p []byte) (int, error) { return io.TeeReader(c.Conn, c.in).Read(p) }

func (c taped) Write(p []byte) (int, error) { return io.MultiWriter(c.out, c.Conn).Write(p) }

// scripted delivers fixed bytes, and discards what is written.
type scripted struct {
	net.Conn
	in *bytes.Reader
}

func (c *scripted) Read(p []byte) (int, error) { return c.in.Read(p) }
func (*scripted) Write(p []byte) (int, error)  { return len(p), nil }
func (*scripted) SetDeadline(time.Time) error  { return nil }
func (*scripted) Close() error                 { return nil }

// record runs one exchange, and returns what each end has sent.
func record(t testing.TB, i *Issuer, code Code) (byNewcomer, byIssuer []byte) {
	near, far := net.Pipe()
	tape := taped{far, new(bytes.Buffer), new(bytes.Buffer)}
	served := make(chan error)
	go func() {
		defer far.Close()
		served <- i.Serve(tape)
	}()
	go exchange(near, code, Claim{Ticket: "the-ticket"}, func(Grant) error { return nil })
	if err := <-served; err != nil {
		t.Fatal(err)
	}
	return tape.in.Bytes(), tape.out.Bytes()
}

func TestReplayedExchangeGetsNothing(t *testing.T) {
	i := newTestIssuer()
	code := issue(t, i, 2)
	byNewcomer, byIssuer := record(t, i, code)
	for _, secret := range []string{testKey, "shop", "the-ticket", code.Secret(), string(code.secret[:])} {
		if bytes.Contains(byNewcomer, []byte(secret)) || bytes.Contains(byIssuer, []byte(secret)) {
			t.Errorf("the recording has %q", secret)
		}
	}
	if err := i.Serve(&scripted{in: bytes.NewReader(byNewcomer)}); err == nil || i.offers[code.ID()].Uses != 1 {
		t.Errorf("a replay to the issuer: %v, with %d uses left", err, i.offers[code.ID()].Uses)
	}
	// Knowing the code does not help, because the session's keys are not derived from it.
	err := exchange(&scripted{in: bytes.NewReader(byIssuer)}, code, Claim{}, func(g Grant) error {
		t.Errorf("a replay to a holder of the code has revealed %v", g)
		return nil
	})
	if err == nil {
		t.Error("a replay to the newcomer has succeeded")
	}
}

func TestConcurrentUsesAdmitNoMoreThanAllowed(t *testing.T) {
	i := newTestIssuer()
	addr, code := listen(t, i.Serve), issue(t, i, 3)
	var admitted atomic.Int32
	var all sync.WaitGroup
	for range 20 {
		all.Go(func() {
			if _, err := redeem(t, addr, code, rand.Text()); err == nil {
				admitted.Add(1)
			} else if !errors.Is(err, ErrRefused) {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if admitted.Load() != 3 || i.Open() {
		t.Errorf("%d hosts were admitted, and the invitation is open: %t", admitted.Load(), i.Open())
	}
}

func TestInterruptedUseCanBeFinishedOnlyByTheSameHost(t *testing.T) {
	i := newTestIssuer()
	addr, code := listen(t, i.Serve), issue(t, i, 1)
	full := errors.New("the disk is full")
	if err := Redeem(t.Context(), dial, []netip.AddrPort{addr}, code, Claim{Ticket: "a"}, func(Grant) error { return full }); err != full {
		t.Fatal(err)
	}
	if _, err := redeem(t, addr, code, "b"); !errors.Is(err, ErrRefused) {
		t.Errorf("another host: %v", err)
	}
	if _, err := redeem(t, addr, code, "a"); err != nil || i.Open() {
		t.Errorf("the same host: %v, and the invitation is open: %t", err, i.Open())
	}
}

func TestOnlyAnAnswerIsARefusal(t *testing.T) {
	i := newTestIssuer()
	code := issue(t, i, 1)
	hangsUp := listen(t, func(net.Conn) error { return nil })
	speaksHTTP := listen(t, func(conn net.Conn) error {
		io.WriteString(conn, "HTTP/1.1 400 Bad Request\r\n\r\n")
		return io.EOF
	})
	if _, err := redeem(t, hangsUp, code, "a"); !errors.Is(err, ErrNoAnswer) {
		t.Errorf("a closed connection: %v", err)
	}
	if _, err := redeem(t, speaksHTTP, code, "a"); !errors.Is(err, ErrRefused) {
		t.Errorf("another protocol: %v", err)
	}
	saves := 0
	all := []netip.AddrPort{hangsUp, speaksHTTP, listen(t, i.Serve), listen(t, i.Serve)}
	if err := Redeem(t.Context(), dial, all, code, Claim{Ticket: "a"}, func(Grant) error { saves++; return nil }); err != nil || saves != 1 {
		t.Errorf("with the issuer among the seeds: %v, and %d saves", err, saves)
	}
}

func TestInvitationExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i := newTestIssuer()
		o := i.offers[issue(t, i, 2).ID()]
		time.Sleep(time.Hour - time.Second)
		if _, _, ok := i.spend(o, [32]byte{1}, "n2"); !ok {
			t.Error("it has ended early")
		}
		time.Sleep(time.Second)
		if _, _, ok := i.spend(o, [32]byte{1}, "n2"); ok || i.Open() {
			t.Error("it outlasts its time")
		}
	})
}

func TestExchangesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i := newTestIssuer()
		code := issue(t, i, 1)
		var running atomic.Int32
		for range 3 * maxExchanges {
			_, far := net.Pipe()
			running.Add(1)
			go func() { i.Serve(far); running.Add(-1) }()
		}
		synctest.Wait()
		if running.Load() != maxExchanges {
			t.Errorf("%d stalled exchanges run", running.Load())
		}
		record(t, i, code)
		time.Sleep(exchangeTime)
		synctest.Wait()
		if running.Load() != 0 {
			t.Errorf("%d stalled exchanges outlast their time", running.Load())
		}
	})
	// A ClientHello of 64 KiB, in records of 1 KiB.
	first := append([]byte{22, 3, 1, 4, 0, 1, 0, 255, 255}, make([]byte, 1020)...)
	rest := bytes.Repeat(append([]byte{22, 3, 1, 4, 0}, make([]byte, 1024)...), 64)
	flood := bytes.NewReader(append(first, rest...))
	newTestIssuer().Serve(&scripted{in: flood})
	if read := int(flood.Size()) - flood.Len(); read > maxBytes {
		t.Errorf("the issuer has read %d bytes", read)
	}
}

func TestParseCode(t *testing.T) {
	code := newCode()
	if got, err := ParseCode(" " + strings.ToLower(code.Secret()) + "\r\n"); err != nil || got != code {
		t.Errorf("as typed by hand: %v", err)
	}
	for _, text := range []string{code.Secret()[1:], code.Secret() + "AA", testKey} {
		if _, err := ParseCode(text); err == nil || strings.Contains(err.Error(), text) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// FuzzExchange gives arbitrary bytes to each end, both on the connection and within a session of the code's holders.
func FuzzExchange(f *testing.F) {
	code := Code{[16]byte{1}}
	open := func() *Issuer {
		i := newTestIssuer()
		i.offers[code.ID()] = &offer{Invitation{code, 2, time.Now().Add(time.Hour)}, map[[32]byte]bool{}}
		return i
	}
	byNewcomer, byIssuer := record(f, open(), code)
	for _, seed := range []string{string(byNewcomer), string(byIssuer), `{"node": "n", "ticket": "t"} {}`, `{"keys": []}`, `null`} {
		f.Add([]byte(seed))
	}
	// say sends data in a session, and then hangs up.
	say := func(secure *tls.Conn, data []byte) {
		if secure.Handshake() == nil {
			go io.Copy(io.Discard, secure)
			secure.Write(data)
		}
		secure.NetConn().Close()
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		i := open()
		if i.Serve(&scripted{in: bytes.NewReader(data)}) == nil || i.offers[code.ID()].Uses != 2 {
			t.Error("bytes without the code have spent a use")
		}
		exchange(&scripted{in: bytes.NewReader(data)}, code, Claim{}, func(Grant) error {
			t.Error("bytes without the code have made a grant")
			return nil
		})

		near, far := net.Pipe()
		cfg, _ := code.tlsConfig(newcomer, issuer)
		go say(tls.Client(near, cfg), data)
		i.Serve(far)
		far.Close()
		if i.offers[code.ID()].Uses < 1 {
			t.Error("one exchange has spent two uses")
		}

		near, far = net.Pipe()
		cfg, _ = code.tlsConfig(issuer, newcomer)
		go say(tls.Server(far, cfg), data)
		exchange(near, code, Claim{}, func(g Grant) error {
			if len(g.Keys) == 0 {
				t.Error("a grant has no key")
			}
			return nil
		})
		near.Close()
	})
}
