//go:build linux

package main

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"heartbeat/scripts/internal/rig"
)

// redis holds each session as a key with an expiry, on a primary with two replicas.
type redis struct {
	group
	conn *redisConn
	// durable matches an agent: the primary syncs before it replies, and an open also waits for one replica, which
	// syncs later. Otherwise Redis has its defaults: it replies from memory, and takes snapshots.
	durable bool
}

const (
	redisHost = "127.35.7.4"
	// These pipelines hold as many commands as one request to an agent.
	openPipeline      = 700
	keepalivePipeline = 1600
)

func startRedis(durable bool) (r *redis, err error) {
	r = &redis{durable: durable}
	if r.Group, err = rig.NewGroup(interrupted, "bench-sessions-"); err != nil {
		return r, err
	}
	for i, port := range []string{"6390", "6391", "6392"} {
		dir := filepath.Join(r.Dir, port)
		if err := os.Mkdir(dir, 0o700); err != nil {
			return r, err
		}
		args := []string{"redis-server", "--bind", redisHost, "--port", port, "--dir", dir,
			"--repl-diskless-sync-delay", "0", "--protected-mode", "no"}
		ready, sync := "Ready to accept connections", "always"
		if i > 0 {
			args = append(args, "--replicaof", redisHost, "6390")
			ready, sync = "Finished with success", "everysec"
		}
		if durable {
			args = append(args, "--save", "", "--appendonly", "yes", "--appendfsync", sync)
		}
		err := r.Start(port, args...)
		if err == nil {
			err = r.awaitLog(port, ready, 1)
		}
		if err != nil {
			return r, err
		}
	}
	if r.conn, err = dialRedis(); err != nil {
		return r, err
	}
	return r, r.conn.send(set("first", ttl), command{[]string{"WAIT", "2", "60000"}, []string{":2"}})
}

// command is a request and the replies that it may get.
type command struct{ words, replies []string }

func set(id string, ttl time.Duration) command {
	return command{[]string{"SET", id, note, "PX", fmt.Sprint(ttl.Milliseconds())}, []string{"+OK"}}
}

// openOn opens sessions in one round trip.
func (r *redis) openOn(conn *redisConn, ids []string, ttl time.Duration) error {
	commands := make([]command, 0, len(ids)+1)
	for _, id := range ids {
		commands = append(commands, set(id, ttl))
	}
	if r.durable {
		commands = append(commands, command{[]string{"WAIT", "1", "60000"}, []string{":1", ":2"}})
	}
	return conn.send(commands...)
}

func (r *redis) open(ids []string, ttl time.Duration) error {
	for part := range slices.Chunk(ids, openPipeline) {
		if err := r.openOn(r.conn, part, ttl); err != nil {
			return err
		}
	}
	return nil
}

func (r *redis) connect() (open func(id string) error, err error) {
	conn, err := dialRedis()
	return func(id string) error { return r.openOn(conn, []string{id}, ttl) }, err
}

func (r *redis) keepAlive(ids []string) error {
	ms := fmt.Sprint(ttl.Milliseconds())
	for part := range slices.Chunk(ids, keepalivePipeline) {
		commands := make([]command, len(part))
		for i, id := range part {
			commands[i] = command{[]string{"PEXPIRE", id, ms}, []string{":1"}}
		}
		if err := r.conn.send(commands...); err != nil {
			return err
		}
	}
	return nil
}

type redisConn struct {
	net.Conn
	replies *bufio.Reader
}

func dialRedis() (*redisConn, error) {
	conn, err := net.Dial("tcp", redisHost+":6390")
	return &redisConn{conn, bufio.NewReader(conn)}, err
}

// send pipelines commands and checks their replies.
func (c *redisConn) send(commands ...command) error {
	var request []byte
	for _, command := range commands {
		request = fmt.Appendf(request, "*%d\r\n", len(command.words))
		for _, word := range command.words {
			request = fmt.Appendf(request, "$%d\r\n%s\r\n", len(word), word)
		}
	}
	if _, err := c.Write(request); err != nil {
		return err
	}
	for _, command := range commands {
		reply, err := c.replies.ReadString('\n')
		if err != nil || !slices.Contains(command.replies, strings.TrimSpace(reply)) {
			return errors.Join(fmt.Errorf("%s returned %q, want %q", command.words[0], reply, command.replies), err)
		}
	}
	return nil
}
