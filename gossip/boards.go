package gossip

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"heartbeat/gossip/internal/boards"
	"heartbeat/gossip/internal/boards/board"
)

// SlotKind is the type of a [Slot]. Kinds from SlotCustom up are for embedders, and those between SlotAnnouncement and
// SlotCustom are reserved for later releases. Nodes store and forward all kinds.
type SlotKind uint8

// The kinds of slots. A node writes its SlotAbout entry itself, with the first entry that it posts.
const (
	SlotAbout SlotKind = iota + 1
	SlotService
	SlotLead
	SlotLinks
	SlotAnnouncement
	slotTasks

	SlotCustom SlotKind = 128
)

// MaxSlotBody is the maximum size of a slot's body, in bytes.
const MaxSlotBody = board.MaxBody

// Slot is one entry of a member's gossiped state, which is called its board.
type Slot struct {
	Number  int    // 0 to 63
	Version uint32 // grows with each change of the board; 0 for a local entry that has not been sent yet
	Kind    SlotKind
	Body    []byte // must not be changed
	// Old marks an entry from an earlier run of the member, shown until the current run has posted its own.
	Old bool
}

// Boards is a snapshot of all members' gossiped state. It is immutable, so goroutines may keep and share it.
type Boards boards.Snapshot

// All yields each member that has entries, sorted by name, with its entries sorted by number.
func (b *Boards) All() iter.Seq2[string, []Slot] {
	return func(yield func(string, []Slot) bool) {
		for owner, shown := range (*boards.Snapshot)(b).All() {
			if len(shown) > 0 && !yield(owner, toSlots(shown)) {
				return
			}
		}
	}
}

// Of returns a member's entries sorted by number. The result is empty if the member has none or is unknown.
func (b *Boards) Of(owner string) []Slot { return toSlots((*boards.Snapshot)(b).Of(owner)) }

func toSlots(shown []board.Shown) []Slot {
	if len(shown) == 0 {
		return nil
	}
	slots := make([]Slot, len(shown))
	for i, s := range shown {
		slots[i] = Slot{Number: int(s.Number), Version: s.Version, Kind: SlotKind(s.Kind), Body: s.Body, Old: s.Old}
	}
	return slots
}

// Post sets an entry in this node's gossiped state. key is a local name for the entry; posting it again replaces the
// entry. Members normally have it within a second. After 16 changes in quick succession, the latest value of each key
// is sent every two seconds.
//
// The body has 1 to MaxSlotBody bytes and is copied. Every member can read it. Post fails if 63 keys are in use, and
// with ErrLeft or ErrClosed.
func (n *Node) Post(key string, kind SlotKind, body []byte) error {
	switch {
	case kind <= SlotAbout:
		return fmt.Errorf("post %q: kind %d is reserved for the node itself", key, kind)
	case len(body) == 0 || len(body) > MaxSlotBody:
		return fmt.Errorf("post %q: it has %d bytes, must be 1 to %d; store larger data elsewhere and post a reference", key, len(body), MaxSlotBody)
	}
	return n.write(key, func() error { return n.ownServices.PostOther(key, uint8(kind), slices.Clone(body)) })
}

// Clear removes the entry with that key, if there is one. It fails with ErrLeft or ErrClosed.
func (n *Node) Clear(key string) error {
	return n.write(key, func() error { n.boards.Clear(key); return nil })
}

// write changes this node's board.
func (n *Node) write(key string, change func() error) error {
	err := n.detector.Begin()
	if err == nil {
		defer n.detector.End()
		err = change()
	}
	if err != nil {
		return fmt.Errorf("post %q: %w", key, err)
	}
	return nil
}

// Boards returns this node's snapshot of all members' gossiped state. It returns the same pointer until that changes.
func (n *Node) Boards() *Boards { return (*Boards)(n.boards.Snapshot()) }

// SaveBoard returns this node's own gossiped state, and that of failed and left members, for RecallBoard after a
// restart. It returns nil if the previously saved state is still valid.
func (n *Node) SaveBoard() []byte { return n.boards.Save(n.services().References()) }

// RecallBoard restores the state that SaveBoard returned in an earlier run of this node. Call it after Resume and
// before Post. Boards
// shows the restored entries as Old until this run posts its own, for at most 5 s, so that a service can resume from
// its last state. Without it, the node gets its earlier entries from the member that it joins through. Restored
// announcements stay posted regardless of what other members remember, so save the board after each Announce.
func (n *Node) RecallBoard(saved []byte) error {
	earlier, err := board.DecodeSaved(saved)
	if err != nil {
		return fmt.Errorf("the saved gossiped state cannot be used: %w", err)
	}
	err = n.write("the saved entries", func() error { return n.boards.Recall(earlier, uint8(SlotAnnouncement)) })
	if err == nil {
		n.announced().Restored()
		n.recallDeparted(earlier.Departed)
	}
	return err
}

// referencesLast is the minute for which a lost instance may come back, and the minute by which the end of the last run
// may be known too early.
const referencesLast = 2 * time.Minute

func (n *Node) recallDeparted(departed []board.Departed) {
	if len(departed) == 0 {
		return
	}
	if n.joins.RanWithin(referencesLast) {
		var all []uint64
		for _, d := range departed {
			all = append(all, d.References...)
		}
		n.services().RecallReferences(all)
	}
	n.joins.RecalledBoards()
}

// AwaitBoard waits until every live member has all that this node has posted so far. Use it after a drain, before
// stopping the service. If ctx ends first, it returns an error and the sorted names of the members that have not
// confirmed. Releases without gossiped state never confirm, and plain memberlist nodes are not asked. It also fails
// with ErrLeft or ErrClosed.
func (n *Node) AwaitBoard(ctx context.Context) (silent []string, err error) {
	ctx, end, err := n.detector.During(ctx)
	if err != nil {
		return nil, fmt.Errorf("wait until all members have this node's gossiped state: %w", err)
	}
	defer end()
	silent, err = n.boards.Await(ctx)
	if errors.Is(err, ErrClosed) {
		return nil, fmt.Errorf("wait until all members have this node's gossiped state: %w", ErrClosed)
	}
	return silent, err
}
