// Package announcements tells what members announce: each text once to who watches the node, and again after a restart of its member.
package announcements

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"heartbeat/gossip/internal/base/wait"
	"heartbeat/gossip/internal/boards"
	"heartbeat/membership"
)

// Node is what is done by way of the node.
type Node interface {
	View() *membership.View
	Slots() *boards.Snapshot
	// PostAnnouncement puts the body on the node's board, in place of the one of that key.
	PostAnnouncement(key string, body []byte) error
	// TellAnnouncement tells the node's watchers.
	TellAnnouncement(Announcement)
	// Go runs f in a goroutine that Close awaits, with a context that ends when Close begins. It does not when the node has left or is being closed.
	Go(f func(context.Context)) bool
}

// Config is what a Keeper goes by.
type Config struct {
	Name    string // of the node
	Kind    uint8  // of slots with announcements
	Started time.Time
	Logger  zerolog.Logger
}

// Keeper remembers what a node has told its watchers. Its methods are safe for concurrent use.
type Keeper struct {
	node Node
	cfg  Config

	mu      sync.Mutex                         // held while watchers are told
	known   map[string]map[string]Announcement // guarded by mu; the newest told of each, by owner and key, also of those that were taken down
	renewed map[string]bool                    // guarded by mu; the keys of an earlier process that are seen to
}

// New returns the keeper of a node.
func New(node Node, cfg Config) *Keeper {
	return &Keeper{node: node, cfg: cfg, known: make(map[string]map[string]Announcement), renewed: make(map[string]bool)}
}

// List returns what members announce now, the newest last.
func (k *Keeper) List() []Announcement {
	var all []Announcement
	for owner, slots := range k.node.Slots().All() {
		var byKey map[string]Announcement
		for _, s := range slots {
			if s.Kind != k.cfg.Kind {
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
func (k *Keeper) Tell() {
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
		if seen || !a.At.Before(k.cfg.Started.Truncate(time.Second)) {
			k.node.TellAnnouncement(a)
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
func (k *Keeper) Renew() {
	for _, slot := range k.node.Slots().Of(k.cfg.Name) {
		if !slot.Old || slot.Kind != k.cfg.Kind {
			continue
		}
		if a, ok := decode(slot.Body); ok && k.firstTime(a.Key) {
			k.node.Go(func(ctx context.Context) { k.renew(ctx, a, slot.Body) })
		}
	}
}

func (k *Keeper) firstTime(key string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	known := k.renewed[key]
	k.renewed[key] = true
	return !known
}

func (k *Keeper) renew(ctx context.Context, a Announcement, body []byte) {
	replaced := func(b Announcement) bool { return b.Node == k.cfg.Name && b.Key == a.Key && b.At.After(a.At) }
	if !wait.For(ctx, renewAfter) || slices.ContainsFunc(k.List(), replaced) {
		return
	}
	if err := k.node.PostAnnouncement(a.Key, body); err != nil {
		k.cfg.Logger.Warn().Err(err).Str("key", a.Key).Msg("an announcement of the last run is lost")
	}
}
