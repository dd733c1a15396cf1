//go:build unix && system

package e2e

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/net/ipv4"

	"heartbeat/cmd/heartbeat/internal/test/testport"
	"heartbeat/simulator/testtier"
)

// questions are what balancers and programs ask, packed.
func questions(t *testing.T) (packed [][]byte) {
	for _, q := range []struct {
		name string
		kind uint16
		size uint16
	}{
		{"_web._tcp.service.heartbeat.", dns.TypeSRV, 8192}, {"web.service.heartbeat.", dns.TypeA, 0},
		{"web.service.heartbeat.", dns.TypeTXT, 1232}, {"n1.node.heartbeat.", dns.TypeAAAA, 0}, {"heartbeat.", dns.TypeSOA, 512},
	} {
		m := new(dns.Msg).SetQuestion(q.name, q.kind)
		if q.size > 0 {
			m.SetEdns0(q.size, false)
		}
		p, err := m.Pack()
		if err != nil {
			t.Fatal(err)
		}
		packed = append(packed, p)
	}
	return packed
}

// broken is a question that is none, or a strange one.
func broken(rng *rand.Rand, packed [][]byte) []byte {
	p := bytes.Clone(packed[rng.IntN(len(packed))])
	if rng.IntN(4) == 0 {
		p = make([]byte, rng.IntN(600))
		for i := range p {
			p[i] = byte(rng.Uint32())
		}
	}
	if len(p) < 13 {
		return p
	}
	for range rng.IntN(5) {
		p[2+rng.IntN(len(p)-2)] = byte(rng.Uint32())
	}
	if rng.IntN(4) == 0 {
		p = p[:rng.IntN(len(p))]
	}
	return p
}

// processorTime is what the process has used so far.
func (a *agent) processorTime() time.Duration {
	a.t.Helper()
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", a.cmd.Process.Pid))
	if err != nil {
		a.t.Fatal(err)
	}
	f := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	user, err1 := strconv.Atoi(f[11])
	system, err2 := strconv.Atoi(f[12])
	if err := errors.Join(err1, err2); err != nil {
		a.t.Fatal(err)
	}
	return time.Duration(user+system) * 10 * time.Millisecond
}

// TestNameServerUnderLoad has the name server of an agent answer a thousand questions a second, and then a million that are broken.
func TestNameServerUnderLoad(t *testing.T) {
	testtier.System(t)
	address := testport.Address(t)
	a := serve(t, "n1", "DNS_ADDRESS="+address, "LOG_LEVEL=warn").agent
	a.start()
	dialed, err := net.Dial("udp", address)
	if err != nil {
		t.Fatal(err)
	}
	conn := dialed.(*net.UDPConn)
	defer conn.Close()
	var answers atomic.Int64
	go func() {
		for buf := make([]byte, 9000); ; {
			if _, err := conn.Read(buf); errors.Is(err, net.ErrClosed) {
				return
			}
			answers.Add(1)
		}
	}()
	packed := questions(t)
	ask := func() error {
		_, _, err := (&dns.Client{Timeout: time.Second}).ExchangeContext(t.Context(), new(dns.Msg).SetQuestion("web.service.heartbeat.", dns.TypeA), address)
		return err
	}
	eventually(t, ask)

	const rate, asked = 1000, 3 * time.Second
	before, began, sent := a.processorTime(), time.Now(), 0
	for time.Since(began) < asked {
		for due := int(time.Since(began) * rate / time.Second); sent < due; sent++ {
			_, _ = conn.Write(packed[sent%2])
		}
		wait(t.Context(), time.Millisecond)
	}
	share := 100 * float64(a.processorTime()-before) / float64(time.Since(began))
	t.Logf("%d questions and %d answers in %v: %.1f %% of a core", sent, answers.Load(), asked, share)
	if answers.Load() < int64(sent)*9/10 {
		t.Errorf("only %d of %d questions were answered", answers.Load(), sent)
	}
	if share > 60 { // a machine with much else to do takes several times as long for the same
		t.Errorf("%d questions a second cost %.0f %% of a core", rate, share)
	}

	const storm = 1_000_000
	resident, seed := a.resident(), rand.Uint64()
	t.Logf("seed %d", seed)
	answers.Store(0)
	before, began = a.processorTime(), time.Now()
	var all sync.WaitGroup
	for part := range 2 {
		all.Go(func() {
			rng := rand.New(rand.NewPCG(seed, uint64(part)))
			batch := make([]ipv4.Message, 100) // a call for each packet takes longer than the packet
			for range storm / 2 / len(batch) {
				for i := range batch {
					batch[i].Buffers = [][]byte{broken(rng, packed)}
				}
				for left := batch; len(left) > 0; {
					n, err := ipv4.NewPacketConn(conn).WriteBatch(left, 0)
					if err != nil {
						break // the agent is gone, which shows below
					}
					left = left[n:]
				}
			}
		})
		all.Go(func() { breakStreams(t, address, rand.New(rand.NewPCG(seed, uint64(10+part))), packed) })
	}
	all.Wait()
	t.Logf("%d broken packets in %v, of which %d were answered, in %v of processor time; resident %d kB before and %d kB after", storm, time.Since(began).Round(time.Millisecond), answers.Load(),
		a.processorTime()-before, resident>>10, a.resident()>>10)
	if answers.Load() < storm/100 {
		t.Errorf("only %d packets were answered: the storm has tested little", answers.Load())
	}
	eventually(t, ask)
	if grown := a.resident() - resident; grown > 32<<20 {
		t.Errorf("the agent has grown by %d MB", grown>>20)
	}
	if log := a.output(); !a.running() || strings.Contains(log, "panic:") || len(log) > 1<<20 {
		t.Errorf("the agent runs: %v, and logged %d kB", a.running(), len(log)>>10)
	}
}

// breakStreams sends broken questions by TCP, with lengths that are not always theirs.
func breakStreams(t *testing.T, address string, rng *rand.Rand, packed [][]byte) {
	for range 500 {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
		cancel()
		if err != nil {
			t.Errorf("the name server takes no stream: %v", err)
			return
		}
		for range rng.IntN(5) {
			p := broken(rng, packed)
			length := len(p)
			if rng.IntN(4) == 0 {
				length = rng.IntN(1 << 16)
			}
			_, _ = conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(length)), p...))
		}
		_ = conn.(*net.TCPConn).CloseWrite()
		_ = conn.SetReadDeadline(time.Now().Add(time.Second))
		_, _ = io.Copy(io.Discard, conn)
		_ = conn.Close()
	}
}
