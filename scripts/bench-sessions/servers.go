//go:build linux

package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"heartbeat/gossip/httpapi"
)

// group is the processes of one system, in a directory of their own.
type group struct {
	dir       string
	processes []*process
}

type process struct {
	*exec.Cmd
	log string
}

func (g *group) start(name, binary string, args ...string) (*process, error) {
	p := &process{exec.CommandContext(interrupted, binary, args...), filepath.Join(g.dir, name+".log")}
	log, err := os.Create(p.log)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	p.Stdout, p.Stderr, p.Env = log, log, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + g.dir}
	if err := p.Start(); err != nil {
		return nil, err
	}
	g.processes = append(g.processes, p)
	return p, nil
}

func (g *group) stop() {
	for _, p := range g.processes {
		_, _ = p.Process.Kill(), p.Wait()
	}
	_ = os.RemoveAll(g.dir)
}

// cpu includes the children that the processes have waited for.
func (g *group) cpu() (total time.Duration, err error) {
	for _, p := range g.processes {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.Process.Pid))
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

func (g *group) measure(work func() error) (time.Duration, error) {
	before, errBefore := g.cpu()
	err := work()
	time.Sleep(1200 * time.Millisecond) // both systems sync within a second
	after, errAfter := g.cpu()
	return after - before, errors.Join(errBefore, err, errAfter)
}

// memory is the peak resident size.
func (p *process) memory() (size int64) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Process.Pid))
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	_, _ = fmt.Sscan(rest, &size)
	return size << 10
}

func (p *process) logged(text string, times int) error {
	log, err := os.ReadFile(p.log)
	if got := bytes.Count(log, []byte(text)); err == nil && got < times {
		return fmt.Errorf("%q was logged %d of %d times; the log ends with:\n%s", text, got, times, log[max(0, len(log)-500):])
	}
	return err
}

func await(check func() error) error {
	for end := time.Now().Add(2 * time.Minute); ; time.Sleep(250 * time.Millisecond) {
		if err := check(); err == nil || time.Now().After(end) || interrupted.Err() != nil {
			return err
		}
	}
}

type agents struct {
	group
	clients []*httpapi.Client
}

func startAgents(binary string) (a *agents, err error) {
	a = &agents{}
	if a.dir, err = os.MkdirTemp("", "bench-sessions-"); err != nil {
		return a, err
	}
	for i := range 3 {
		name := fmt.Sprint("n", i+1)
		api := "unix:" + filepath.Join(a.dir, name+".sock")
		p, err := a.start(name, binary, "agent", "--name", name, "--bind", fmt.Sprint("127.35.7.", i+1), "--api", api,
			"--join", "127.35.7.1", "--join", "127.35.7.2", "--data-dir", filepath.Join(a.dir, name), "--set", "sessions.max=1048576")
		if err != nil {
			return a, err
		}
		client, err := httpapi.NewClient(httpapi.ClientConfig{Address: api, Timeout: time.Minute})
		if err == nil {
			err = await(func() error { return p.logged("advertise", 1) })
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
	before := a.processes[0]
	if err := errors.Join(before.Process.Signal(syscall.SIGTERM), before.Wait()); err != nil {
		return err
	}
	p, err := a.start("n1", before.Path, before.Args[1:]...)
	if err != nil {
		return err
	}
	a.processes[0], a.processes = p, a.processes[:len(a.processes)-1]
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
	if r.dir, err = os.MkdirTemp("", "bench-sessions-"); err != nil {
		return r, err
	}
	for i, port := range []string{"6390", "6391", "6392"} {
		dir := filepath.Join(r.dir, port)
		if err := os.Mkdir(dir, 0o700); err != nil {
			return r, err
		}
		args := []string{"--bind", redisHost, "--port", port, "--dir", dir, "--save", "", "--appendonly", "yes",
			"--appendfsync", "everysec", "--repl-diskless-sync-delay", "0", "--protected-mode", "no"}
		ready := "Ready to accept connections"
		if i > 0 {
			args, ready = append(args, "--replicaof", redisHost, "6390"), "Background AOF rewrite finished successfully"
		}
		p, err := r.start(port, "redis-server", args...)
		if err == nil {
			err = await(func() error { return p.logged(ready, 1) })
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
