package agent

import (
	"context"
	"encoding/json"
	"maps"
	"sync"
	"time"

	"heartbeat/gossip"
)

// ownTags merges node.tags with the changes made through the API. For each key, the later change wins, whether the
// configuration is read by a reload or by a restart.
type ownTags struct {
	node *gossip.Node
	// persist is node.save_tags. Without it, an existing file is overwritten, so that its tags can never return.
	persist bool

	mu         sync.Mutex
	configured map[string]string // includes the tag of node.ephemeral
	hasFile    bool              // no file is written until the API changes a tag
}

// savedTags is the state in the tags file.
type savedTags struct {
	Configured map[string]string `json:"configured"`
	Current    map[string]string `json:"current"`
}

func (t *ownTags) store() gossip.Store {
	return gossip.Store{Name: "tags", Save: t.save, Restore: t.restore}
}

func (t *ownTags) save() []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	state := savedTags{t.configured, t.node.View().Self().Tags}
	if !t.persist {
		state.Current = t.configured
	}
	t.hasFile = t.hasFile || !maps.Equal(state.Configured, state.Current)
	if !t.hasFile {
		return nil
	}
	data, _ := json.Marshal(state) // strings always encode
	return data
}

func (t *ownTags) restore(data []byte) error {
	saved := savedTags{}
	if err := json.Unmarshal(data, &saved); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.hasFile = true
	if !t.persist {
		return nil
	}
	return t.apply(context.Background(), t.configured, withTagChanges(saved.Current, saved.Configured, t.configured))
}

// configure applies a change of node.tags.
func (t *ownTags) configure(ctx context.Context, before, after map[string]string) error {
	if err := t.apply(ctx, before, after); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.configured = withTagChanges(t.configured, before, after)
	return nil
}

// apply changes the keys that differ between before and after. After an error, nothing has changed.
func (t *ownTags) apply(ctx context.Context, before, after map[string]string) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	set, remove := tagChanges(before, after)
	if tags, err := t.node.UpdateTags(ctx, set, remove); tags == nil {
		return err
	}
	return nil // if gossip was too slow, the next state exchange carries the change
}

func tagChanges(before, after map[string]string) (set map[string]string, remove []string) {
	set = maps.Clone(after)
	for key, old := range before {
		if value, stays := after[key]; !stays {
			remove = append(remove, key)
		} else if value == old {
			delete(set, key)
		}
	}
	return set, remove
}

// withTagChanges returns a copy of tags with the changes from before to after.
func withTagChanges(tags, before, after map[string]string) map[string]string {
	set, remove := tagChanges(before, after)
	changed := map[string]string{}
	maps.Copy(changed, tags)
	maps.Copy(changed, set)
	for _, key := range remove {
		delete(changed, key)
	}
	return changed
}
