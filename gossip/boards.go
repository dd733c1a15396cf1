package gossip

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"heartbeat/gossip/internal/boards"
	"heartbeat/gossip/internal/boards/board"
)

// SlotKind says what a slot is about. Kinds from SlotCustom on are for programs that embed a node; those between SlotAnnouncement and it belong to later releases.
// All are kept and passed on.
type SlotKind uint8

// The kinds of slots. A node writes the one of kind SlotAbout itself, when it posts its first.
const (
	SlotAbout SlotKind = iota + 1
	SlotService
	SlotLead
	SlotLinks
	SlotAnnouncement

	SlotCustom SlotKind = 128
)

// MaxSlotBody is how many bytes a slot may hold.
const MaxSlotBody = board.MaxBody

// Slot is a piece of what a member tells of itself on its board.
type Slot struct {
	Number  int    // 0 to 63
	Version uint32 // grows with each change of the member's board; 0 for one of this node that has still to be sent
	Kind    SlotKind
	Body    []byte // must not be changed
	// Old: an earlier run of the member has written it, and the present one has not said all yet.
	Old bool
}

// Boards are those of all members as one node knows them: immutable, safe to keep and to share between goroutines.
type Boards boards.Snapshot

// All yields one member after the other that has something on its board, sorted by name, with its slots by number.
func (b *Boards) All() iter.Seq2[string, []Slot] {
	return func(yield func(string, []Slot) bool) {
		for owner, shown := range (*boards.Snapshot)(b).All() {
			if len(shown) > 0 && !yield(owner, toSlots(shown)) {
				return
			}
		}
	}
}

// Of returns the slots of a member by number; none when it has nothing on its board, or the node does not know it.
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

// Post writes something on this node's board for all members to read. key is this node's own name for it; what was posted with it before is replaced. Members
// have it within a second or so. After 16 changes in quick succession, the latest value of each key is sent every two
// seconds.
//
// The body has 1 to MaxSlotBody bytes and is copied; whoever is in the cluster can read it. Post fails when 63 keys are in use, and with ErrLeft or ErrClosed.
func (n *Node) Post(key string, kind SlotKind, body []byte) error {
	switch {
	case kind <= SlotAbout:
		return fmt.Errorf("post %q: kind %d is reserved for the node itself", key, kind)
	case len(body) == 0 || len(body) > MaxSlotBody:
		return fmt.Errorf("post %q: it has %d bytes, must be 1 to %d; store larger data elsewhere and post a reference", key, len(body), MaxSlotBody)
	}
	return n.write(key, func() error { return n.ownServices.PostOther(key, uint8(kind), slices.Clone(body)) })
}

// Clear takes down what was posted with the key, if anything was. It fails with ErrLeft or ErrClosed.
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

// Boards returns what all members have on their boards, as this node knows them now: the same as before while nothing changes.
func (n *Node) Boards() *Boards { return (*Boards)(n.boards.Snapshot()) }

// SaveBoard returns what this node has on its own board, for RecallBoard after a restart; nil while this run has written nothing, so that what was saved before
// still holds.
func (n *Node) SaveBoard() []byte { return n.boards.Save() }

// RecallBoard takes what SaveBoard has returned in an earlier process of this node. Call it before Post. Boards then shows it, marked as old, until this process
// has posted its own, for 5 s at most: so a service can go on from the state that it had. Without it the node has its earlier board from the member that it joins through.
// Its announcements stay posted, whatever other members remember, so save the board after each Announce.
func (n *Node) RecallBoard(saved []byte) error {
	earlier, err := board.DecodeSaved(saved)
	if err != nil {
		return fmt.Errorf("the saved gossiped state cannot be used: %w", err)
	}
	err = n.write("the saved entries", func() error { return n.boards.Recall(earlier, uint8(SlotAnnouncement)) })
	if err == nil {
		n.announced().Restored()
	}
	return err
}

// AwaitBoard waits until every member that is up has what this node has posted so far: who stops a service after that gets no new requests from them. When ctx ends first
// it returns the names of those that have not said so, sorted, with an error. Older versions of this program, which have no boards, never do; members that
// are plain memberlists are not asked. It fails with ErrLeft and ErrClosed as well.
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
