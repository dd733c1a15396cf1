package gossip

import (
	"context"
	"time"

	"heartbeat/gossip/internal/base/clock"
	"heartbeat/gossip/internal/election"
	"heartbeat/gossip/internal/election/lead"
	"heartbeat/gossip/internal/sessions"
	"heartbeat/gossip/internal/sessions/session"
)

// Earlier releases exported two internal managers by accident. The facades below keep the methods that those releases
// had. Do not add to them: a new method of a manager must not become a promise.

// Leading returns the internal API of leader election.
//
// Deprecated: use [Node.Campaign], [Node.OpenVoter], [Node.BootstrapVoters] and [Node.SetVoters].
func (n *Node) Leading() *frozenElection { return &frozenElection{n.election()} }

// Sessions returns the internal API of client sessions.
//
// Deprecated: use [Node.OpenSession] and the other session methods of Node.
func (n *Node) Sessions() *frozenSessions { return &frozenSessions{n.sessions()} }

type frozenElection struct{ electionMethods }

type electionMethods interface {
	Arrange(ctx context.Context, change lead.Reconfiguration) error
	Clock() clock.Clock
	Fenced(name string, token uint64) error
	Hear(from string, message []byte)
	Holds(name string) bool
	List(ctx context.Context) election.List
	Move(ctx context.Context, name, to string) (lead.Answer, error)
	Noticed()
	Open(disk election.Disk) error
	Release(ctx context.Context, name string, token uint64, to string) error
	ReleaseAs(ctx context.Context, name string, token uint64, to string, end lead.End) error
	Stats() election.Stats
	Want(ctx context.Context, name string, opts election.Options) (*election.Want, error)
	Write(ctx context.Context, name string, token uint64, write lead.Write) (lead.Result, error)
}

type frozenSessions struct{ sessionMethods }

type sessionMethods interface {
	All() []session.Own
	Beat(ids, active []string) (unknown []string)
	Changed()
	Claim(ctx context.Context, most int, lease time.Duration) []session.Pending
	Close(id string) bool
	CloseAll(ids []string) (unknown []string)
	CloseStore(ctx context.Context) error
	Discard(ids []string, all bool) (count int, unknown []string)
	Find(ctx context.Context, id string) (session.Found, bool)
	Get(id string) (session.Own, bool)
	Hear(from string, message []byte)
	Migrate(saved []byte, at time.Time) error
	Newest() uint64
	Next(ctx context.Context, id uint64) (sessions.Event, error)
	Open(s session.Session) (session.Own, error)
	OpenAll(all []session.Session, opened func(*session.Own)) error
	OpenStore(path, cluster string) error
	Pending(most int) (oldest []session.Pending, total int)
	Problems() []Problem
	Restore(saved []byte) error
	Retry(ids []string, all bool) (count int, unknown []string)
	Save() []byte
	Settle(o sessions.Outcome) (unknown []session.Key)
	Stats() sessions.Stats
	Sync(ctx context.Context) error
}
