package boards

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"heartbeat/gossip/internal/boards/board"
	"heartbeat/membership"
)

// A node saves its own board, and those of departed members, which only the other agents know. If all of those
// restarted, an instance would vanish, or a node that missed its drain or deregistration would bring it back. A board
// does not show what was deregistered, so the boards without instances are saved too.

// maxDepartedBytes bounds those boards, because the file is written whole at each change.
const maxDepartedBytes = 256 << 10

// recalled is what an earlier process has saved.
type recalled struct {
	own      board.Saved
	departed map[string]board.Departed // until the view lists the owner, or recallFor has passed
	// references keep an adopted board in the saved state until its instances have been tested again, or a crash just
	// after the start would lose it.
	references map[string][]uint64
	at         time.Time
	rewrite    bool // the saved state has had departed boards, so it may be outdated without a post
}

// recallFor is how many probe intervals the owner of a recalled board may take to enter the view.
const recallFor = 60

// Recall takes the state that an earlier process of this node has saved. Own slots of the kind carried stay posted.
func (k *Replicator) Recall(saved board.Saved, carried uint8) error {
	return k.write(func(w *board.Writer) error {
		if saved.Run != 0 || len(saved.Slots) > 0 {
			if err := w.Recall(saved, time.Now()); err != nil {
				return err
			}
			w.Carry(carried)
		}
		k.recalled = recalled{own: saved, departed: map[string]board.Departed{}, at: time.Now(), rewrite: saved.Departed != nil}
		k.recalled.references = map[string][]uint64{}
		for _, d := range saved.Departed {
			k.recalled.departed[d.Owner], k.recalled.references[d.Owner] = d, d.References
		}
		return nil
	})
}

// RecalledOwners returns the members whose saved boards wait for them to enter the view.
func (k *Replicator) RecalledOwners() map[string]bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	owners := map[string]bool{}
	for name := range k.recalled.departed {
		owners[name] = true
	}
	return owners
}

// adoptRecalled merges the saved boards of the members that the view has as gone, and reports whether any was new.
func (k *Replicator) adoptRecalled(view *membership.View, now time.Time) (changed bool) {
	known := k.members(view, slices.Sorted(maps.Keys(k.RecalledOwners())))
	k.mu.Lock()
	defer k.mu.Unlock()
	for name, m := range known {
		if !m.Up {
			fresh, _ := k.store.Take(m, k.recalled.departed[name].Board(), now)
			changed = changed || len(fresh) > 0
		}
		delete(k.recalled.departed, name)
	}
	return changed
}

// Save returns the state for Recall, or nil if what was saved before still holds. The boards of departed members
// that have an entry in references take precedence over the others.
func (k *Replicator) Save(references map[string][]uint64) []byte {
	view := k.node.View()
	k.mu.Lock()
	defer k.mu.Unlock()
	saved, posted := k.own.Save()
	if k.begunForStop && len(saved.Slots) == 0 {
		posted = false
	}
	if !posted {
		saved = k.recalled.own
	}
	saved.Departed = k.departedLocked(view, references)
	k.recalled.rewrite = k.recalled.rewrite || saved.Departed != nil
	if !posted && !k.recalled.rewrite {
		return nil
	}
	data, _ := json.Marshal(saved) // numbers, text and bytes are always encoded
	return data
}

func (k *Replicator) departedLocked(view *membership.View, tested map[string][]uint64) (all []board.Departed) {
	if time.Since(k.recalled.at) > recallFor*k.cfg.ProbeInterval {
		clear(k.recalled.departed)
		clear(k.recalled.references)
	}
	maps.DeleteFunc(k.recalled.references, func(name string, _ []uint64) bool {
		m, _ := view.Member(name)
		return len(tested[name]) > 0 || m.State == membership.Alive
	})
	references := map[string][]uint64{}
	maps.Copy(references, tested)
	maps.Copy(references, k.recalled.references)
	for _, name := range slices.Sorted(maps.Keys(k.recalled.departed)) {
		all = append(all, k.recalled.departed[name])
	}
	room := maxDepartedBytes
	owners := servingFirst(references)
	for m := range view.All() {
		if _, listed := references[m.Name]; !listed && gone(m) && k.store.Board(m.Name).Run != 0 {
			owners = append(owners, m.Name)
		}
	}
	for _, name := range owners {
		m, _ := view.Member(name)
		if _, waits := k.recalled.departed[name]; waits || !gone(m) || m.Local {
			continue
		}
		d := k.store.Board(name).Departed(name)
		d.References = references[name]
		room -= len(name)
		for _, s := range d.Slots {
			room -= len(s.Body)
		}
		if room < 0 {
			break
		}
		all = append(all, d)
	}
	return all
}

func gone(m membership.Member) bool {
	return m.State == membership.Failed || m.State == membership.Left
}

// servingFirst orders the owners so that many drained and retired hosts leave room for the instances that still serve.
func servingFirst(references map[string][]uint64) []string {
	var serving, withdrawn []string
	for _, name := range slices.Sorted(maps.Keys(references)) {
		if len(references[name]) > 0 {
			serving = append(serving, name)
		} else {
			withdrawn = append(withdrawn, name)
		}
	}
	return append(serving, withdrawn...)
}
