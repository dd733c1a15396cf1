//go:build linux

package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
	"heartbeat/scripts/internal/rig"
)

// software moves the address.
type software interface {
	// start runs it on a machine.
	start(m *machine) error
	// found does what is done once, when it runs on all machines.
	found(ctx context.Context) error
	// ready tells whether each machine would take the address.
	ready() bool
	// leads tells whether a machine that had the address earlier has it again by right.
	leads(name string) bool
}

// lead is the name of the lead under which the address is held.
const lead = "vip"

type heartbeat struct {
	setup    setup
	machines []*machine
	agents   []*httpapi.Client
	key      string
}

func socket(m *machine) string { return "unix:" + filepath.Join(m.dir, "api") }

func newHeartbeat(setup setup, machines []*machine) *heartbeat {
	key, _ := gossip.GenerateKey(256) // the size is valid
	h := &heartbeat{setup: setup, machines: machines, key: key}
	for _, m := range machines {
		agent, err := httpapi.NewClient(httpapi.ClientConfig{Address: socket(m), Name: m.name, Timeout: time.Second})
		if err != nil {
			panic(err) // the address is ours
		}
		h.agents = append(h.agents, agent)
	}
	return h
}

func (h *heartbeat) start(m *machine) error {
	keyring := filepath.Join(m.dir, "keyring.json")
	if _, err := gossip.CreateKeyring(keyring, h.key); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	_, agent := m.start("agent", *program, "agent", "--name", m.name, "--bind", m.gossip, "--api", socket(m),
		"--data-dir", filepath.Join(m.dir, "data"), "--keyring", keyring,
		"--join", h.machines[0].gossip, "--join", h.machines[1].gossip, "--join", h.machines[2].gossip)
	work := []string{*program, "address", floating + "/24", "--dev", "eth0"}
	if h.setup.command {
		self, err := os.Executable()
		if err != nil {
			return err
		}
		work = []string{self, "-serve", m.name}
	}
	// As the service in docs/features/lead.md, which is started again when it has ended: it does so when the agent is
	// not there yet.
	_, run := m.start("lead", append([]string{"sh", "-c", `while :; do "$@"; sleep 3; done`, "service",
		*program, "lead", "run", lead, "--lease", h.setup.lease.String(), "--address", socket(m), "--"}, work...)...)
	return errors.Join(agent, run)
}

func (h *heartbeat) found(ctx context.Context) error {
	req := httpapi.VotersRequest{Names: []string{"n1", "n2", "n3"}, New: true, Lease: max(h.setup.lease, 3*time.Second).String()}
	for deadline := time.Now().Add(time.Minute); ; {
		_, err := h.agents[0].NameVoters(ctx, req)
		if err == nil || h.raftLeader() != "" { // a request that timed out may have succeeded
			return nil
		}
		if time.Now().After(deadline) {
			return err
		}
		if err := rig.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
}

// newest is what the agent says that knows of the latest holder.
func (h *heartbeat) newest() (newest httpapi.Lead) {
	for _, agent := range h.agents {
		answer, err := agent.Leads(context.Background())
		if err != nil {
			continue // it may be the one in trouble
		}
		for _, l := range answer.Leads {
			if l.Name == lead && l.Term >= newest.Term && l.Holder != "" {
				newest = l
			}
		}
	}
	return newest
}

func (h *heartbeat) ready() bool {
	return len(h.newest().Waiting) == len(h.agents)-1 && h.raftLeader() != ""
}

// raftLeader returns the Raft leader, if all voters are healthy.
func (h *heartbeat) raftLeader() (name string) {
	answer, err := h.agents[0].Leads(context.Background())
	if err != nil {
		return ""
	}
	for _, v := range answer.Voters {
		if v.Reason != "" {
			return ""
		} else if v.Leads {
			name = v.Name
		}
	}
	return name
}

func (h *heartbeat) leads(name string) bool { return h.newest().Holder == name }

// keepalived runs with its defaults. There is nobody who could say which machine has the address by right.
type keepalived struct{}

const keepalivedConfig = `vrrp_instance vip {
	interface eth0
	virtual_router_id 77
	advert_int 1
	virtual_ipaddress {
		` + floating + `
	}
}
`

func (keepalived) start(m *machine) error {
	path := filepath.Join(m.dir, "keepalived.conf")
	if err := os.WriteFile(path, []byte(keepalivedConfig), 0o600); err != nil {
		return err
	}
	_, err := m.start("keepalived", "keepalived", "--dont-fork", "--log-console", "--vrrp", "--use-file", path, "--pid", filepath.Join(m.dir, "pid"), "--vrrp_pid", filepath.Join(m.dir, "vrrp-pid"))
	return err
}

func (keepalived) found(context.Context) error { return nil }
func (keepalived) ready() bool                 { return true }
func (keepalived) leads(string) bool           { return true }
