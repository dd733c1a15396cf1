//go:build linux

package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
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
	time.Sleep(time.Second) // for the replication and the writes that no response waits for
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
	keyring := filepath.Join(a.Dir, "keyring")
	if out, err := exec.CommandContext(interrupted, binary, "keygen", "--keyring", keyring).CombinedOutput(); err != nil {
		return a, fmt.Errorf("cannot create a key: %w: %s", err, out)
	}
	for i := range 3 {
		name := fmt.Sprint("n", i+1)
		api := "unix:" + filepath.Join(a.Dir, name+".sock")
		err := a.Start(name, binary, "agent", "--name", name, "--bind", fmt.Sprint("127.35.7.", i+1), "--api", api,
			"--keyring", keyring,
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
	return a, errors.Join(a.open([]string{"first"}, ttl), a.replicated())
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
	_, err := a.clients[0].OpenSessions(interrupted, batch)
	return err
}

func (a *agents) connect() (open func(id string) error, err error) {
	client, err := httpapi.NewClient(httpapi.ClientConfig{Address: a.clients[0].Address(), Timeout: time.Minute})
	return func(id string) error {
		_, err := client.OpenSession(interrupted, httpapi.SessionRequest{ID: id, TTLMS: ttl.Milliseconds(), Note: note})
		return err
	}, err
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
