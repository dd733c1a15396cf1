//go:build linux

package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"heartbeat/gossip/httpapi"
	"heartbeat/scripts/internal/rig"
)

// group is the processes of one system.
type group struct{ *rig.Group }

func (g group) stop() { g.Close() }

// cpu includes the children that the processes have waited for.
func (g group) cpu() (total time.Duration, err error) {
	for _, name := range g.Names() {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", g.PID(name)))
		if err != nil {
			return 0, err
		}
		for _, field := range strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))[11:15] {
			ticks, _ := strconv.Atoi(field)
			total += time.Duration(ticks) * 10 * time.Millisecond
		}
	}
	return total, nil
}

func (g group) measure(work func() error) (time.Duration, error) {
	before, errBefore := g.cpu()
	err := work()
	time.Sleep(1200 * time.Millisecond) // both systems sync within a second
	after, errAfter := g.cpu()
	return after - before, errors.Join(errBefore, err, errAfter)
}

// memory is a process's peak resident size.
func (g group) memory(name string) (size int64) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", g.PID(name)))
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	_, _ = fmt.Sscan(rest, &size)
	return size << 10
}

// awaitLog waits until a process has logged a text that many times.
func (g group) awaitLog(name, text string, times int) error {
	return g.Explain(await(func() error {
		if got := strings.Count(g.Log(name), text); got < times {
			return fmt.Errorf("%s logged %q %d of %d times", name, text, got, times)
		}
		return nil
	}))
}

func await(check func() error) error { return rig.Await(interrupted, 2*time.Minute, check) }

type agents struct {
	group
	clients []*httpapi.Client
}

func startAgents(binary string) (a *agents, err error) {
	a = &agents{}
	if a.Group, err = rig.NewGroup(interrupted, "bench-sessions-"); err != nil {
		return a, err
	}
	for i := range 3 {
		name := fmt.Sprint("n", i+1)
		api := "unix:" + filepath.Join(a.Dir, name+".sock")
		err := a.Start(name, binary, "agent", "--name", name, "--bind", fmt.Sprint("127.35.7.", i+1), "--api", api,
			"--join", "127.35.7.1", "--join", "127.35.7.2", "--data-dir", filepath.Join(a.Dir, name), "--set", "sessions.max=1048576")
		if err != nil {
			return a, err
		}
		client, err := httpapi.NewClient(httpapi.ClientConfig{Address: api, Timeout: time.Minute})
		if err == nil {
			err = a.awaitLog(name, "advertise", 1)
		}
		if err != nil {
			return a, err
		}
		a.clients = append(a.clients, client)
	}
	// A first session shows that the owner has found both replicas.
	return a, a.open([]string{"first"}, ttl)
}

func (a *agents) restartOwner() error {
	if err := a.Restart("n1"); err != nil {
		return err
	}
	return await(func() error { return a.clients[0].Health(interrupted) })
}

func (a *agents) open(ids []string, ttl time.Duration) error {
	batch := make([]httpapi.SessionRequest, len(ids))
	for i, id := range ids {
		batch[i] = httpapi.SessionRequest{ID: id, TTLMS: ttl.Milliseconds(), Note: note}
	}
	if _, err := a.clients[0].OpenSessions(interrupted, batch); err != nil {
		return err
	}
	time.Sleep(500 * time.Millisecond) // an old agent counts only the shards that it has begun to send
	return a.replicated()
}

func (a *agents) replicated() error {
	return await(func() error {
		metrics, err := a.clients[0].Metrics(interrupted)
		if err != nil {
			return err
		}
		if unsafe, ok := metrics["heartbeat_session_pages_unsafe"]; !ok || unsafe > 0 {
			return fmt.Errorf("%v shards are not replicated", unsafe)
		}
		return nil
	})
}

func (a *agents) keepAlive(ids []string) error {
	unknown, err := a.clients[0].BeatSessions(interrupted, httpapi.SessionBeats{IDs: ids})
	if err == nil && len(unknown) > 0 {
		return fmt.Errorf("%d sessions are unknown", len(unknown))
	}
	return err
}

// redis holds each session as a key with an expiry.
type redis struct {
	group
	conn    net.Conn
	replies *bufio.Reader
}

const (
	redisHost = "127.35.7.4"
	pipeline  = 1000
)

func startRedis() (r *redis, err error) {
	r = &redis{}
	if r.Group, err = rig.NewGroup(interrupted, "bench-sessions-"); err != nil {
		return r, err
	}
	for i, port := range []string{"6390", "6391", "6392"} {
		dir := filepath.Join(r.Dir, port)
		if err := os.Mkdir(dir, 0o700); err != nil {
			return r, err
		}
		args := []string{"--bind", redisHost, "--port", port, "--dir", dir, "--save", "", "--appendonly", "yes",
			"--appendfsync", "everysec", "--repl-diskless-sync-delay", "0", "--protected-mode", "no"}
		ready := "Ready to accept connections"
		if i > 0 {
			args, ready = append(args, "--replicaof", redisHost, "6390"), "Background AOF rewrite finished successfully"
		}
		err := r.Start(port, append([]string{"redis-server"}, args...)...)
		if err == nil {
			err = r.awaitLog(port, ready, 1)
		}
		if err != nil {
			return r, err
		}
	}
	if r.conn, err = net.Dial("tcp", redisHost+":6390"); err != nil {
		return r, err
	}
	r.replies = bufio.NewReader(r.conn)
	return r, r.open([]string{"first"}, ttl)
}

// each pipelines one command per ID, and then waits for both replicas.
func (r *redis) each(ids []string, want string, command func(id string) []string) error {
	for part := range slices.Chunk(ids, pipeline) {
		commands := make([][]string, len(part))
		for i, id := range part {
			commands[i] = command(id)
		}
		if err := r.send(want, commands...); err != nil {
			return err
		}
	}
	return r.send(":2", []string{"WAIT", "2", "60000"})
}

func (r *redis) send(want string, commands ...[]string) error {
	var request []byte
	for _, words := range commands {
		request = fmt.Appendf(request, "*%d\r\n", len(words))
		for _, word := range words {
			request = fmt.Appendf(request, "$%d\r\n%s\r\n", len(word), word)
		}
	}
	if _, err := r.conn.Write(request); err != nil {
		return err
	}
	for range commands {
		if reply, err := r.replies.ReadString('\n'); err != nil || strings.TrimSpace(reply) != want {
			return errors.Join(fmt.Errorf("%s returned %q, want %q", commands[0][0], reply, want), err)
		}
	}
	return nil
}

func (r *redis) open(ids []string, ttl time.Duration) error {
	ms := fmt.Sprint(ttl.Milliseconds())
	return r.each(ids, "+OK", func(id string) []string { return []string{"SET", id, note, "PX", ms} })
}

func (r *redis) keepAlive(ids []string) error {
	ms := fmt.Sprint(ttl.Milliseconds())
	return r.each(ids, ":1", func(id string) []string { return []string{"PEXPIRE", id, ms} })
}
