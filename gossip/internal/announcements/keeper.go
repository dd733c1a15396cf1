// Package announcements delivers members' announcements to the node's watchers: each text once, and again after its
// member restarts.
package announcements

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/component"
	"heartbeat/membership"
)

// Name is the component's feature name.
const Name = "announcements"

// KeyPrefix begins the keys of announcements in the node's gossiped state.
const KeyPrefix = "announcement "

// Announcer remembers what a node has told its watchers. Its methods are safe for concurrent use.
type Announcer struct {
	node    component.Host
	kind    uint8 // of slots with announcements
	publish func(Announcement)

	restored atomic.Bool // the node has its saved board

	mu      sync.Mutex                         // held while watchers are told
	known   map[string]map[string]Announcement // guarded by mu; the newest told of each, by owner and key, also of those that were taken down
	renewed map[string]bool                    // guarded by mu; the keys of an earlier process that are seen to; false once withdrawn
}

// Component adds announcements to a node. It calls publish for each new one.
func Component(h component.Host, kind uint8, publish func(Announcement)) component.Component {
	k := &Announcer{
		node: h, kind: kind, publish: publish, known: map[string]map[string]Announcement{}, renewed: map[string]bool{},
	}
	return component.Component{Name: Name, API: k, OnState: k.Tell}
}

// List returns what members announce now, the newest last.
func (k *Announcer) List() []Announcement {
	var all []Announcement
	for owner, slots := range k.node.Slots().All() {
		var byKey map[string]Announcement
		for _, s := range slots {
			if s.Kind != k.kind || s.Old && owner == k.node.Name() && k.restored.Load() {
				continue
			}
			a, ok := decode(s.Body)
			if !ok || len(byKey) >= Most {
				continue
			}
			if byKey == nil {
				byKey = make(map[string]Announcement)
			}
			if _, newer := byKey[a.Key]; !newer || !s.Old {
				a.Node = owner
				byKey[a.Key] = a
			}
		}
		all = slices.AppendSeq(all, maps.Values(byKey))
	}
	slices.SortFunc(all, func(a, b Announcement) int {
		return cmp.Or(a.At.Compare(b.At), strings.Compare(a.Node, b.Node), strings.Compare(a.Key, b.Key))
	})
	return all
}

// Tell has watchers see what is new on the boards. What was announced before this node started is no news.
func (k *Announcer) Tell() {
	k.Renew()
	present := k.List()
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, a := range present {
		told := k.known[a.Node]
		if told == nil {
			told = map[string]Announcement{}
			k.known[a.Node] = told
		}
		last, seen := told[a.Key]
		if seen && (last.Text == a.Text && last.At.Equal(a.At) || a.At.Before(last.At)) {
			continue
		}
		told[a.Key] = a
		if seen || k.isNews(a) {
			k.publish(a)
		}
	}
	if len(k.known) > 0 {
		view := k.node.View()
		maps.DeleteFunc(k.known, func(owner string, told map[string]Announcement) bool {
			_, member := view.Member(owner)
			return !member || len(told) > 8*Most // somebody who invents keys is forgotten now and then
		})
	}
}

// renewAfter is how long what an earlier process has announced waits until it is posted again. The first slot that this one writes takes down all that the earlier one has,
// services as well, so their owner comes first.
const renewAfter = 4500 * time.Millisecond

// Renew has what an earlier process of this node has announced posted again.
func (k *Announcer) Renew() {
	for _, slot := range k.node.Slots().Of(k.node.Name()) {
		if !slot.Old || slot.Kind != k.kind {
			continue
		}
		if a, ok := decode(slot.Body); ok && k.firstTime(a.Key) {
			k.node.Go(func(ctx context.Context) { k.renew(ctx, a, slot.Body) })
		}
	}
}

func (k *Announcer) firstTime(key string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	_, known := k.renewed[key]
	if !known {
		k.renewed[key] = true
	}
	return !known
}

// Restored says that the node has its saved board. That overrides what other members remember of its announcements:
// they may have missed the last change before a crash.
func (k *Announcer) Restored() { k.restored.Store(true) }

// Withdraw keeps an announcement of an earlier process from being posted again.
func (k *Announcer) Withdraw(key string) {
	k.Renew()
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.renewed[key] {
		k.renewed[key] = false
	}
}

func (k *Announcer) renew(ctx context.Context, a Announcement, body []byte) {
	replaced := func(b Announcement) bool { return b.Node == k.node.Name() && b.Key == a.Key && b.At.After(a.At) }
	if !wait.For(ctx, renewAfter) || slices.ContainsFunc(k.List(), replaced) {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.restored.Load() || !k.renewed[a.Key] {
		return
	}
	if err := k.node.Post(KeyPrefix+a.Key, k.kind, body); err != nil {
		log := k.node.Logger()
		log.Warn().Err(err).Str("key", a.Key).Msg("an announcement from the previous run could not be restored")
	}
}

// acquainted is how long after meeting a member this node has all of its earlier announcements.
const acquainted = 10 * time.Second

// isNews reports whether an announcement was made while this node ran. Only for a member that it has just met does
// that depend on the member's clock.
func (k *Announcer) isNews(a Announcement) bool {
	if !a.At.Before(k.node.Started().Truncate(time.Second)) {
		return true
	}
	m, known := k.node.View().Member(a.Node)
	return known && !m.Local && m.State == membership.Alive && time.Since(m.Since) > acquainted
}
