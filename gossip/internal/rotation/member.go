// Package rotation replaces the gossip encryption key of a whole cluster.
//
// The node that runs Rotate asks every member for its key IDs before each step: install, activate, retire. It stores
// no progress. A new key's ID marks it as the successor of the old key, so any node can tell from the keyrings alone
// where an interrupted rotation stopped.
//
// Invariants, unless the operator forces a rotation past members that are down:
//   - No member encrypts with a key before every member has saved it.
//   - No key is removed before every member encrypts with the new one.
//   - A key travels only in encrypted messages, and only from the node that runs Rotate. No request returns one.
package rotation

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/pack"
	"heartbeat/gossip/internal/base/query"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Name is the component's feature name.
const Name = "keys"

// Keyring is the node's keyring. Its changes are on disk when they return.
type Keyring interface {
	Active() [][]byte // the primary first
	Install(key string) (id string, err error)
	Use(id string) error
	Remove(id string) error
	Persistent() bool
}

// Config is what the component needs of the node.
type Config struct {
	Keyring Keyring // nil without encryption
	KeyID   func(key []byte) string
	// Plain is set if the node sends or accepts unencrypted messages.
	Plain         bool
	ProbeInterval time.Duration
	// Missing lists the members of the node's last run that it has not seen since.
	Missing func() []string
	// Invited lists the hosts that have got the keys from this node, and have not joined yet.
	Invited func() []string
	// SilentSeeds reports whether the node is too new to remember its cluster, and then lists its seeds that have not
	// answered and lead to no known member.
	SilentSeeds func() (seeds []string, isNew bool)
}

// Manager responds to other members' requests and runs this node's rotations.
type Manager struct {
	host      component.Host
	cfg       Config
	responder *wait.Worker
	queries   query.Client[message]
	rotating  sync.Mutex
	listing   chan struct{} // held during List

	changing sync.Mutex // makes the check of a rule and the change of the keyring one step

	mu       sync.Mutex
	requests []envelope // waiting for the responder
}

// Component adds key rotation to a node.
func Component(h component.Host, cfg Config) component.Component {
	m := &Manager{host: h, cfg: cfg, listing: make(chan struct{}, 1)}
	m.queries.Host = h
	m.responder = wait.NewWorker(h.Go, m.respond, nil)
	return component.Component{Name: Name, API: m, Topic: wire.AboutKeys, OnMessage: m.receive}
}

// message is a request or a reply. A request without a step only asks for the reply.
type message struct {
	ID      uint64 `codec:"i"`
	Reply   bool   `codec:"r,omitempty"`
	Overdue bool   `codec:"c,omitempty"` // see query.Round

	Step   Step     `codec:"s,omitempty"`
	Target string   `codec:"t,omitempty"`
	Key    []byte   `codec:"k,omitempty"` // for Install
	Old    []string `codec:"o,omitempty"` // for Retire

	Ring  []string `codec:"g,omitempty"`
	Error string   `codec:"e,omitempty"`
	// The requester may not know these members: it has restarted since they failed, or they have just joined.
	Down []string `codec:"d,omitempty"`
	Live int      `codec:"l,omitempty"`
	// The results of Config.SilentSeeds.
	Seeds []string `codec:"z,omitempty"`
	New   bool     `codec:"n,omitempty"`
}

type envelope struct {
	from string
	message
}

const (
	maxMessage  = 16 << 10
	maxRequests = 64 // senders repeat the others
	maxDown     = 32 // names in a reply, and likewise seeds
	maxRing     = 16
)

func (m *Manager) receive(from string, body []byte) {
	var msg message
	if m.cfg.Keyring == nil || len(body) > maxMessage || pack.Decode(body, &msg) != nil {
		return
	}
	if msg.Reply {
		if len(msg.Ring) > 0 && len(msg.Ring) <= maxRing && max(len(msg.Down), len(msg.Seeds)) <= maxDown &&
			!slices.ContainsFunc(msg.Ring, func(id string) bool { return len(id) != 16 }) {
			m.queries.Deliver(msg.ID, from, msg, len(body))
		}
		return
	}
	m.mu.Lock()
	if len(m.requests) < maxRequests &&
		!slices.ContainsFunc(m.requests, func(e envelope) bool { return e.ID == msg.ID && e.Overdue == msg.Overdue }) {
		m.requests = append(m.requests, envelope{from, msg})
	}
	m.mu.Unlock()
	m.responder.WakeUp()
}

func (m *Manager) respond(ctx context.Context) (pause time.Duration, idle bool) {
	m.mu.Lock()
	requests := m.requests
	m.requests = nil
	m.mu.Unlock()
	for _, r := range requests {
		if r.Overdue {
			m.host.Overdue(r.from)
		}
		if ctx.Err() == nil {
			m.host.Send(r.from, wire.AboutKeys, pack.Encode(m.handle(r.from, r.message)))
		}
	}
	return 0, true
}

func (m *Manager) handle(from string, request message) message {
	reply := message{ID: request.ID, Reply: true}
	if request.Step != "" {
		if err := m.change(from, request); err != nil {
			reply.Error = fmt.Sprintf("%.300s", err)
		}
	}
	reply.Ring = m.ids()
	missing := append(m.cfg.Missing(), m.cfg.Invited()...) // before the view, which gains them when the wait ends
	view := m.host.View()
	for _, name := range missing {
		if _, listed := view.Member(name); !listed {
			reply.Down = append(reply.Down, name)
		}
	}
	for member := range view.All() {
		if isLive(member) {
			reply.Live++
		} else if !member.ForcedOut {
			reply.Down = append(reply.Down, member.Name)
		}
	}
	reply.Seeds, reply.New = m.cfg.SilentSeeds()
	if from != m.host.Name() { // a forced rotation names all hosts that it skips
		reply.Down, reply.Seeds = reply.Down[:min(len(reply.Down), maxDown)], reply.Seeds[:min(len(reply.Seeds), maxDown)]
	}
	return reply
}

func isLive(m membership.Member) bool {
	return m.State == membership.Alive || m.State == membership.Suspect
}

func (m *Manager) ids() (ids []string) {
	for _, key := range m.cfg.Keyring.Active() {
		ids = append(ids, m.cfg.KeyID(key))
	}
	return ids
}

// changeable reports why the keyring may not be changed over gossip.
func (m *Manager) changeable() error {
	switch {
	case m.cfg.Plain:
		return errors.New("encryption.accept_plain or encryption.send_plain is set, so key changes would not be protected")
	case !m.cfg.Keyring.Persistent():
		return errors.New("the keyring is not stored in a file, so a restart would lose the new key")
	}
	return nil
}

var errOvertaken = errors.New("another rotation has activated a different key")

// change applies a request. Repeating one has no further effect.
func (m *Manager) change(from string, request message) (err error) {
	if err := m.changeable(); err != nil {
		return err
	}
	m.changing.Lock()
	defer m.changing.Unlock()
	ring, before := m.cfg.Keyring, m.ids()
	switch request.Step {
	case Install:
		if !slices.Contains(before, m.cfg.KeyID(request.Key)) {
			_, err = ring.Install(base64.StdEncoding.EncodeToString(request.Key))
		}
	case Activate:
		if !mayUse(request.Target, before[0]) {
			return errOvertaken
		}
		if before[0] != request.Target {
			err = ring.Use(request.Target)
		}
	case Retire:
		if before[0] != request.Target {
			return errOvertaken
		}
		for _, id := range before[1:] {
			if err == nil && slices.Contains(request.Old, id) {
				err = ring.Remove(id)
			}
		}
	default:
		return errors.New("this agent does not know the requested step; upgrade it")
	}
	if after := m.ids(); !slices.Equal(before, after) {
		log := m.host.Logger()
		log.Info().Str("part", "audit").Str("caller", "member:"+from).Str("step", string(request.Step)).
			Strs("keys", after).Msg("key rotation changed the keyring")
	}
	return err
}
