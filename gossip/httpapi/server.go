package httpapi

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"heartbeat/gossip"
	"heartbeat/membership"
)

// Node is what the API needs of a gossip.Node.
type Node interface {
	Join(ctx context.Context, seeds []string) (gossip.JoinResult, error)
	Leave(ctx context.Context) error
	ForceLeave(ctx context.Context, name string, prune bool) error
	UpdateTags(ctx context.Context, set map[string]string, remove []string) (map[string]string, error)
	View() *membership.View
	Info() gossip.Info
	Stats() gossip.Stats
	RTT(name string) (time.Duration, bool)
	Journal(name string) []membership.Entry
	Case(name string) (membership.Case, bool)
	AskDigests(ctx context.Context) (own membership.Digest, peers []gossip.PeerDigest, err error)
	Keyring() *gossip.Keyring
	Watch(from uint64) *gossip.Watcher
}

var _ Node = (*gossip.Node)(nil)

// ServerConfig is what a Server is made of.
type ServerConfig struct {
	// Node is the node that the API is about.
	Node Node
	// Version is the agent's, for people.
	Version string
	// Ready tells whether the node has joined and takes part, and otherwise
	// why not, in a few words that everybody may read. It must not block.
	Ready func() (bool, string)
	// WhyNotReady tells more about that, for those who may ask everything, in one
	// line; empty: there is nothing more to tell. It must not block. Nil: nothing.
	WhyNotReady func() string
	// OnLeave is called once the node has left by the API and the answer is on
	// its way; the agent is then to end. It must not block. Nil: nothing.
	OnLeave func()
	// Reload reads the agent's configuration anew; its lists may be nil. An error
	// says why it is refused, and then nothing has changed. Nil: the agent has no
	// configuration that could be read.
	Reload func(ctx context.Context) (ReloadAnswer, error)
	// Logs are the agent's log lines; nil: there is no such stream.
	Logs LogSource
	// History remembers what became of the members; nil: nobody does.
	History HistorySource
	// Events has the events that have left the node's buffer, including those of earlier runs. Nil: they are lost.
	Events EventStore
	// OwnServices are the services of this node; nil: there are none to change.
	OwnServices OwnServices
	// Persist returns nil once the node's state is on disk. An announcement or a leave is acknowledged only after
	// that. Nil: nothing is persisted.
	Persist func(ctx context.Context) error
	// Token is asked for with every request but /healthz, /readyz,
	// /check/NAME and /lead/NAME;
	// empty: none is.
	Token string
	// Grants give roles to callers. Without any, every caller that has the Token is an admin. With some, the Token is
	// one way to be an admin, and root and the server's own user are admins on a Unix socket, whose mode becomes 0666.
	Grants []Grant
	// Hosts are further names in Host headers that a loopback listener answers
	// to, as a proxy in front of it may send.
	Hosts []string
	// TLS, when not nil, is spoken on TCP listeners.
	TLS *tls.Config
	// Registry is where the API's and the node's metrics are registered and
	// what /metrics shows. Nil makes a new one.
	Registry *prometheus.Registry
	// Logger gets a line for each request (debug), change (info), refusal (warn) and failure (error).
	Logger zerolog.Logger
}

// Server answers a node's HTTP API. It is made by New and serves once.
type Server struct {
	*Service
	cfg     ServerConfig
	metrics *apiMetrics
	lookups lookupCache
	watch   func(from uint64) eventSource

	now      func() time.Time
	beat     time.Duration // between two signs of life in a stream
	patience time.Duration // how long a stream's reader may take for one piece
	streams  streamBudget
	leaving  sync.Once
	stopping context.Context // ends when the streams must
	stop     context.CancelFunc
}

// New makes a server and registers its metrics. It fails for a token that is
// too short and when the registry already has another server's metrics.
func New(cfg ServerConfig) (*Server, error) {
	if cfg.Node == nil || cfg.Ready == nil {
		return nil, errors.New("the API needs a node and a readiness function")
	}
	if cfg.Persist == nil {
		cfg.Persist = func(context.Context) error { return nil }
	}
	if cfg.Registry == nil {
		cfg.Registry = prometheus.NewRegistry()
	}
	s := &Server{
		cfg: cfg, now: time.Now, beat: heartbeatEvery, patience: streamWrite,
		watch: func(from uint64) eventSource { return cfg.Node.Watch(from) },
	}
	s.stopping, s.stop = context.WithCancel(context.Background())
	var err error
	s.Service, err = NewService(s.withRoutes(ServiceConfig{
		Name: "agent", TokenFile: "the agent's api.token_file", Docs: "docs/reference/api.md",
		Token: cfg.Token, Hosts: cfg.Hosts, TLS: cfg.TLS, Logger: cfg.Logger,
		Stopping: s.stop, Answered: s.count,
		grants: cfg.Grants, evicted: func() { s.metrics.evicted.Inc() },
	}))
	if err != nil {
		return nil, err
	}
	if s.metrics, err = newAPIMetrics(cfg.Registry, s); err == nil {
		err = s.lookups.register(cfg.Registry)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot register the API's metrics: %w", err)
	}
	s.reportProblems()
	return s, nil
}

// count is told of every answer.
func (s *Server) count(route string, status int) {
	s.metrics.requests.WithLabelValues(route, strconv.Itoa(status)).Inc()
}
