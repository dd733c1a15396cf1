package election

import (
	"math/rand/v2"
	"time"

	"heartbeat/gossip/internal/base/clock"
	"heartbeat/gossip/internal/base/task"
	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/boards"
	"heartbeat/gossip/internal/component"
	"heartbeat/gossip/internal/election/lead"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// Name is the component's feature name.
const Name = "leads"

// Component adds leader election to a node. now is the lease clock; nil selects the machine's.
func Component(h component.Host, kind uint8, now func() time.Duration, unseen func() []string,
	declared func() []task.Declared,
) component.Component {
	cfg := Config{Name: h.Name(), Clock: clock.Or(now), Random: rand.Uint64, Logger: h.Logger(), Unseen: unseen}
	cfg.Declared = declared
	cfg.MetNobody = func() bool { return metNobody(h.View()) }
	k := New(&hostNode{Host: h, kind: kind}, cfg)
	o := &observer{node: hostNode{Host: h, kind: kind}, last: map[string]tenure{}}
	observing := wait.NewWorker(h.Go, o.step, nil)
	return component.Component{
		Name: Name, API: k, Topic: wire.AboutLeads, OnMessage: k.Hear, Problems: k.problems,
		OnState: func() {
			k.Noticed()
			observing.WakeUp()
		},
	}
}

// metNobody reports whether the view has only this node and records from its last run, which have no incarnation.
func metNobody(view *membership.View) bool {
	for m := range view.All() {
		if !m.Local && (m.State == membership.Alive || m.Incarnation > 0) {
			return false
		}
	}
	return true
}

// hostNode derives a Node from the Host. Notices is not safe for concurrent use.
type hostNode struct {
	component.Host
	kind uint8
	read *boards.Snapshot
}

func (h *hostNode) Up() (names []string) {
	for m := range h.View().All() {
		if m.State == membership.Alive {
			names = append(names, m.Name)
		}
	}
	return names
}

func (h *hostNode) SendLetter(to string, l *lead.Letter) {
	if l.WantsAnswer() {
		h.ExpectAnswer(to)
	}
	h.Send(to, wire.AboutLeads, l.Encode())
}

func (h *hostNode) PostNotice(key string, notice []byte) error { return h.Post(key, h.kind, notice) }

func (h *hostNode) Notices(f func(owner string, notice []byte)) (changed bool) {
	all := h.Slots()
	if all == h.read {
		return false
	}
	h.read = all
	for owner, slots := range all.All() {
		for _, s := range slots {
			if s.Kind == h.kind {
				f(owner, s.Body)
			}
		}
	}
	return true
}
