//go:build linux

package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"heartbeat/scripts/internal/rig"
)

const (
	port  = 7777
	every = 20 * time.Millisecond // between two questions
)

// answer tells everybody who asks at the floating address the machine's name, whenever the machine has the address.
func answer(name string) error {
	listen := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		var option error
		err := c.Control(func(fd uintptr) { option = unix.SetsockoptInt(int(fd), unix.SOL_IP, unix.IP_FREEBIND, 1) })
		return errors.Join(err, option)
	}}
	conn, err := listen.ListenPacket(context.Background(), "udp4", fmt.Sprint(floating, ":", port))
	if err != nil {
		return err
	}
	question := make([]byte, 8)
	for {
		n, from, err := conn.ReadFrom(question)
		if err != nil {
			return err
		}
		_, _ = conn.WriteTo(append(question[:n:n], name...), from) // fails when the address has gone since
	}
}

// watch asks who has the address, and judges the answers.
type watch struct {
	log   *os.File
	leads func(name string) bool

	mu       sync.Mutex
	latest   time.Time         // when the client was answered
	silence  time.Duration     // its longest time without an answer
	holder   string            // who has answered, and did not have the address earlier
	had      map[string]bool   // who has answered
	answered map[uint64]string // the witness, by the number of the question
	twice    []time.Time       // when two had the address
}

func newWatch(ctx context.Context, log string, client, witness *machine, leads func(string) bool) (*watch, error) {
	file, err := os.Create(log)
	if err != nil {
		return nil, err
	}
	w := &watch{log: file, leads: leads, latest: time.Now()}
	w.begin("")
	for _, m := range []*machine{client, witness} {
		var conn *net.UDPConn
		if err := m.Do(func() (err error) { conn, err = net.ListenUDP("udp4", nil); return err }); err != nil {
			return nil, fmt.Errorf("the %s cannot ask: %w", m.name, err)
		}
		go ask(ctx, conn)
		go w.listen(conn, m == witness)
	}
	return w, nil
}

func ask(ctx context.Context, conn *net.UDPConn) {
	defer conn.Close()
	to := &net.UDPAddr{IP: net.ParseIP(floating), Port: port}
	for number := uint64(1); rig.Sleep(ctx, every) == nil; number++ {
		_, _ = conn.WriteTo(binary.BigEndian.AppendUint64(nil, number), to) // nobody may have the address
	}
}

func (w *watch) listen(conn *net.UDPConn, witness bool) {
	packet := make([]byte, 64)
	for {
		n, err := conn.Read(packet)
		if err != nil {
			return
		}
		if n > 8 {
			w.note(time.Now(), witness, binary.BigEndian.Uint64(packet), string(packet[8:n]))
		}
	}
}

// note judges an answer. Two machines have the address when both answer a question of the witness, or when one answers again after another has, and does not lead again.
func (w *watch) note(now time.Time, witness bool, number uint64, name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	verdict := ""
	if witness {
		if other := w.answered[number]; other != "" && other != name {
			verdict = "as " + other + " did"
		}
		w.answered[number] = name
	} else {
		w.silence, w.latest = max(w.silence, now.Sub(w.latest)), now
	}
	if name != w.holder {
		if w.had[name] && !w.leads(name) {
			verdict += " after " + w.holder + ", without the lead"
		} else {
			w.holder, w.had[name] = name, true
		}
	}
	if verdict != "" {
		w.twice = append(w.twice, now)
	}
	fmt.Fprintln(w.log, now.Format("15:04:05.000"), map[bool]string{false: "client", true: "witness"}[witness], number, name, verdict)
}

// begin forgets who had the address, but for the one who has it now.
func (w *watch) begin(holder string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.silence, w.holder, w.had, w.answered = 0, holder, map[string]bool{holder: true}, map[uint64]string{}
}

// says notes beside the answers what happens.
func (w *watch) says(what string) {
	fmt.Fprintln(w.log, time.Now().Format("15:04:05.000"), what)
}

// now is who has the address, and the longest time without an answer up to now.
func (w *watch) now() (holder string, silence time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.holder, max(w.silence, time.Since(w.latest))
}

// only is who has answered since begin(""), when nobody else has and no second was without an answer.
func (w *watch) only() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.had) != 2 || max(w.silence, time.Since(w.latest)) > time.Second { // "" and one name
		return ""
	}
	return w.holder
}

// both tells whether two had the address since it was asked last, and from when to when.
func (w *watch) both() (two bool, lasted time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if two = len(w.twice) > 0; two {
		lasted = w.twice[len(w.twice)-1].Sub(w.twice[0])
	}
	w.twice = nil
	return two, lasted
}
