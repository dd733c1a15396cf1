package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"
	"golang.org/x/sync/errgroup"

	"heartbeat/cmd/heartbeat/internal/config"
	"heartbeat/cmd/heartbeat/internal/discovery/consul"
	"heartbeat/gossip"
	"heartbeat/gossip/httpapi"
)

// listeners are the API's sockets. Each is nil if its setting is empty.
type listeners struct{ main, socket, read, consul net.Listener }

func (l listeners) any() bool { return l != listeners{} }

func (l listeners) close() {
	for _, ln := range []net.Listener{l.main, l.socket, l.read, l.consul} {
		if ln != nil {
			_ = ln.Close()
		}
	}
}

// listenAPI opens the API's listeners, or none of them.
func listenAPI(ctx context.Context, s *config.Settings, sec secrets) (l listeners, err error) {
	open := func(key, address string) (ln net.Listener) {
		if err == nil && address != "" {
			if ln, err = listen(ctx, key, address); err != nil {
				err = s.Blame(key, err)
			}
		}
		return ln
	}
	l.main = open("api.address", s.API.Address)
	if s.API.Socket != "" {
		l.socket = open("api.socket", "unix:"+s.API.Socket)
	}
	l.read = open("api.read_address", s.API.ReadAddress)
	l.consul = open("consul.address", s.Consul.Address)
	if err != nil {
		l.close()
		return listeners{}, err
	}
	// Serve does this too and reports errors, but it may run only after the agent has said that it is ready.
	for _, ln := range []net.Listener{l.main, l.socket, l.read, l.consul} {
		if ln != nil && ln.Addr().Network() == "unix" && (len(sec.Grants) > 0 || ln == l.read) {
			_ = os.Chmod(ln.Addr().String(), 0o666)
		}
	}
	return l, nil
}

func listen(ctx context.Context, key, address string) (net.Listener, error) {
	ln, err := httpapi.Listen(ctx, address)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		err = fmt.Errorf("%w; another agent may be running here: stop it, or give this one another %s", err, key)
	case errors.Is(err, syscall.EACCES):
		err = fmt.Errorf("%w; this user may not listen there: choose a port above 1023 or a directory that it may write to", err)
	}
	return ln, err
}

// openAddress is where other machines may ask the API; empty when they may not.
func openAddress(listener net.Listener) string {
	if listener == nil {
		return ""
	}
	tcp, ok := listener.Addr().(*net.TCPAddr)
	switch {
	case !ok || tcp.IP.IsLoopback():
		return ""
	case tcp.IP.IsUnspecified():
		return fmt.Sprintf(":%d", tcp.Port)
	}
	return tcp.String()
}

// api is the running HTTP API.
type api struct {
	server    *httpapi.Server
	consul    *consul.API // nil without its listener
	listeners listeners
	registry  prometheus.Registerer
	secrets   secrets // in effect; owned by agent.serve
}

// apiNode is the node with the agent's ways to join and to leave.
type apiNode struct {
	*gossip.Node
	agent        *agent
	leaveTimeout time.Duration
}

func (n apiNode) Leave(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, n.leaveTimeout)
	defer cancel()
	err := n.agent.saveAndLeave(ctx, min(n.leaveTimeout/5, leaveSaveTime))
	if err == nil {
		n.agent.outlastLeave(ctx)
	}
	return err
}

func (n apiNode) Join(ctx context.Context, seeds []string) (gossip.JoinResult, error) {
	if s := n.agent.opts.Settings; s.OwnKeyring && n.View().Len() == 1 {
		n.agent.takeNeighborsKey(ctx, localSeeds(ctx, seeds, s.Gossip.Port))
	}
	result, err := n.Node.Join(ctx, seeds)
	n.agent.noteJoined(result)
	return result, err
}

func newAPI(a *agent, l listeners, sec secrets) (*api, error) {
	registry, err := newRegistry()
	if err != nil {
		return nil, err
	}
	saves := a.savers.metrics
	if err := errors.Join(registry.Register(a.services), registry.Register(saves.errors), registry.Register(saves.unsaved)); err != nil {
		return nil, fmt.Errorf("cannot register metrics: %w", err)
	}
	p := &api{listeners: l, secrets: sec, registry: registry}
	cfg := httpapi.ServerConfig{
		Node: apiNode{a.node, a, a.settings.Leave.Timeout}, BeginLeave: a.beginLeave,
		Version: a.opts.Version, Ready: a.ready, WhyNotReady: a.whyNotReady,
		Logs: a.hub, History: a.history, OwnServices: a.services,
		Token: sec.Token, Grants: sec.Grants, TLS: sec.TLS,
		OnLeave: func() { close(a.leaving) }, // called once
		Persist: a.savers.flush, Registry: registry, Logger: a.log, Seeds: a.currentSeeds, OwnSeed: a.ownSeed.Load,
		Invite: a.invite, Redeem: a.redeemWhileRunning,
	}
	if a.dir != nil {
		cfg.DataDir, _ = filepath.Abs(a.dir.path) // it fails only without a working directory
	}
	if events := a.savers.events; events != nil {
		cfg.Events = events.store
	}
	if a.opts.Reload != nil {
		cfg.Reload = a.askReload
	}
	p.server, err = httpapi.New(cfg)
	if err != nil {
		return nil, fmt.Errorf("cannot set up the API: %w", err)
	}
	if l.consul != nil {
		p.consul = consul.New(consul.Config{
			Node: a.node, Own: a.services, Server: p.server, Datacenter: a.settings.Consul.Datacenter,
			Ready: func() bool { return a.synchronized() && !a.services.Publishing() },
		})
	}
	return p, nil
}

// serve runs until ctx ends or one of the listeners fails.
func (p *api) serve(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, ln := range []net.Listener{p.listeners.main, p.listeners.socket} {
		if ln != nil {
			group.Go(func() error { return p.server.Serve(ctx, ln) })
		}
	}
	if ln := p.listeners.read; ln != nil {
		group.Go(func() error { return p.server.ServeReadOnly(ctx, ln) })
	}
	if ln := p.listeners.consul; ln != nil {
		group.Go(func() error { return p.consul.Serve(ctx, ln) })
	}
	return group.Wait()
}

// logAddresses adds the addresses that clients use to a log line.
func (p *api) logAddresses(line *zerolog.Event) {
	add := func(field string, ln net.Listener, secure bool) {
		switch {
		case ln == nil:
		case ln.Addr().Network() == "unix":
			line.Str(field, "unix:"+ln.Addr().String())
		case secure:
			line.Str(field, "https://"+ln.Addr().String())
		default:
			line.Stringer(field, ln.Addr())
		}
	}
	add("api", p.listeners.main, p.secrets.TLS != nil)
	add("api_socket", p.listeners.socket, false)
	add("api_read", p.listeners.read, false)
	add("consul", p.listeners.consul, p.secrets.TLS != nil)
}

// ready tells whether the node takes part in its cluster.
func (a *agent) ready() (bool, string) {
	switch join := a.node.JoinState(); {
	case join.Phase == gossip.JoinRefused:
		return false, "joining: this node is not a member"
	case !join.Serves:
		return false, "joining: no seed has accepted this node yet"
	case a.node.Info().AddressProblem != "":
		return false, "gossip with the other members does not work"
	case a.node.Info().StateMissing:
		return false, "the cluster's gossiped state does not arrive; check TCP and the MTU of the path"
	}
	return true, ""
}

// synchronized reports whether the node has joined its cluster and received the services of the other members.
func (a *agent) synchronized() bool {
	return a.node.JoinState().Serves && !a.node.Services().Incomplete()
}

// whyNotReady is what the log says of the node's address or of the last attempt
// to join, in one line.
func (a *agent) whyNotReady() string {
	join := a.node.JoinState()
	switch {
	case join.Serves:
		return a.node.Info().AddressProblem
	case join.Reason == nil:
		return ""
	case join.Phase == gossip.JoinRefused:
		return join.Reason.Error()
	}
	failed := describeFailures(join.Reason, a.currentSeeds(), len(a.known))
	shown := failed[:min(len(failed), maxRefusalsShown)]
	text := strings.Join(shown, "; ")
	if more := len(failed) - len(shown); more > 0 {
		text += fmt.Sprintf("; %d more are in the log", more)
	}
	if errors.Is(join.Reason, gossip.ErrNameConflict) { // so the seeds are right
		return text
	}
	return text + "; " + cmp.Or(adviceOn(join.Reason), outdatedSeedsAdvice)
}

// outdatedSeedsAdvice is needed because an invited host has its issuer as its only seed, which it may outlive.
const outdatedSeedsAdvice = "if the seeds are no longer in this node's cluster, run `heartbeat join ADDRESS` with a " +
	"member, or remove them from cluster.seeds if there is no other"

// maxRefusalsShown bounds the line: a seed may have many addresses.
const maxRefusalsShown = 5

// oneLine makes an error of several lines fit into a line of the log.
func oneLine(err error) string { return strings.Join(strings.Fields(err.Error()), " ") }
