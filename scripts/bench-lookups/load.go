//go:build linux

package main

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/sys/unix"
)

// client returns a function that makes one lookup, and fails unless the response lists every instance.
type client func(net.Conn) (lookUp func() error)

type load struct {
	pid              int
	network, address string
	client           client
}

// measure returns the lookups per second of the server's user and system time.
func (l load) measure() (float64, error) {
	before, errBefore := cpuTime(l.pid)
	var done atomic.Int64
	var running sync.WaitGroup
	errs, end := make([]error, *clients), time.Now().Add(*duration)
	for i := range errs {
		running.Go(func() { errs[i] = l.repeat(end, &done) })
	}
	running.Wait()
	after, errAfter := cpuTime(l.pid)
	return float64(done.Load()) / (after - before).Seconds(), errors.Join(errBefore, errAfter, cmp.Or(errs...))
}

// repeat makes lookups until end, at least one.
func (l load) repeat(end time.Time, done *atomic.Int64) error {
	conn, err := net.Dial(l.network, l.address)
	if err != nil {
		return err
	}
	defer conn.Close()
	lookUp := l.client(conn)
	err = conn.SetDeadline(end.Add(10 * time.Second))
	for more := true; more && err == nil; more = time.Now().Before(end) {
		err = lookUp()
		done.Add(1)
	}
	return err
}

// cpuTime reads the clock that clock_getcpuclockid(3) returns. /proc has a resolution of only 10 ms.
func cpuTime(pid int) (time.Duration, error) {
	var ts unix.Timespec
	err := unix.ClockGettime(int32(^pid<<3|2), &ts)
	return time.Duration(ts.Nano()), err
}

func newQuery(kind uint16) *dns.Msg {
	return new(dns.Msg).SetQuestion("web.service.heartbeat.", kind).SetEdns0(8192, false)
}

func dnsClient(kind uint16, instances int) client {
	query, _ := newQuery(kind).Pack() // the name is valid
	return func(conn net.Conn) func() error {
		buf := make([]byte, 8192)
		return func() error {
			if _, err := conn.Write(query); err != nil {
				return err
			}
			_, err := conn.Read(buf)
			if got := int(binary.BigEndian.Uint16(buf[6:])); err == nil && got != instances {
				return fmt.Errorf("%s returned %d records", conn.RemoteAddr(), got)
			}
			return err
		}
	}
}

func httpClient(instances int) client {
	request := []byte("GET /v1/services/web HTTP/1.1\r\nHost: " + host + "\r\n\r\n")
	return func(conn net.Conn) func() error {
		in, body := bufio.NewReaderSize(conn, 64<<10), new(bytes.Buffer)
		return func() error {
			if _, err := conn.Write(request); err != nil {
				return err
			}
			resp, err := http.ReadResponse(in, nil)
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			body.Reset()
			_, err = body.ReadFrom(resp.Body)
			if got := bytes.Count(body.Bytes(), []byte("weight")); err == nil && got != instances {
				return fmt.Errorf("%s returned %s with %d instances", conn.RemoteAddr(), resp.Status, got)
			}
			return err
		}
	}
}
