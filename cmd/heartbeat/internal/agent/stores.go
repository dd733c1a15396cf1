package agent

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"heartbeat/gossip"
	"heartbeat/gossip/wire"
)

const (
	storeVersion = "1"
	// maxStoreBytes has room for the highest sessions.max with the longest IDs and notes, about 600 MB.
	maxStoreBytes = 1 << 30
	// restartTime is how long state saved at shutdown stays valid: a little less than until other members report the
	// node's sessions lost.
	restartTime = 28 * time.Second
)

var lostWithStore = map[string]string{
	"board":    "announcements",
	"tags":     "tags set through the API",
	"sessions": "sessions and pending releases that no other member has",
}

// storeFile persists one gossip.Store in a file of its name. The content is a storeHeader with one more field, also
// of that name, for the state: verbatim if that is a compact JSON object, and in base64 otherwise.
type storeFile struct {
	stateFile
	store gossip.Store
	owner storeHeader
}

type storeHeader struct {
	Node    string    `json:"node"`
	Cluster string    `json:"cluster"`
	At      time.Time `json:"at,omitzero"` // only for state saved at shutdown
}

func newStoreFile(file stateFile, store gossip.Store, owner storeHeader) *storeFile {
	file.name, file.limit, file.content = store.Name, maxStoreBytes, "the contents of the "+store.Name+" file"
	file.ofLastRun, file.without = file.content, "only data that other members have replicated is restored"
	file.lost = cmp.Or(lostWithStore[store.Name], file.content)
	if store.Name == "incidents" { // it holds no acknowledged change
		file.lost, file.without = "", "an incident that is still going on is recorded as a new one"
	}
	return &storeFile{stateFile: file, store: store, owner: owner}
}

// openStore restores a store from its file and returns its saver.
func openStore(file stateFile, store gossip.Store, owner storeHeader) *saver {
	f := newStoreFile(file, store, owner)
	f.load(f.restore)
	if store.AtShutdown {
		f.remove() // after a crash it would bring back outdated state
	}
	return newSaver(&f.stateFile, f.write)
}

func (f *storeFile) restore(data []byte) error {
	state, at, err := f.decode(data)
	if err != nil {
		return err
	}
	if away := time.Since(at); f.store.AtShutdown && away > restartTime {
		f.log.Info().Dur("away", away).Msgf("%s have expired: the agent was down for more than %v", f.content, restartTime)
		return nil
	}
	return f.store.Restore(state)
}

// decode returns the state in a file and, for state saved at shutdown, its time.
func (f *storeFile) decode(data []byte) (state []byte, at time.Time, err error) {
	var fields map[string]json.RawMessage
	var head storeHeader
	if err := unseal(f.name, storeVersion, data, &fields, &head); err != nil {
		return nil, at, err
	}
	state = []byte(fields[f.name])
	if !bytes.HasPrefix(state, []byte("{")) {
		if err := json.Unmarshal(fields[f.name], &state); err != nil {
			return nil, at, fmt.Errorf("its field %q cannot be read: %w", f.name, err)
		}
	}
	if !f.belongsTo(f.owner, head) {
		return nil, at, foreignError{owner: head, acknowledged: mayHaveClientChanges(f.name, state)}
	}
	return state, head.At, nil
}

// mayHaveClientChanges reports whether the state of that store may have what lostWithStore names.
func mayHaveClientChanges(store string, state []byte) bool {
	switch store {
	case "board":
		type entry struct{ Kind gossip.SlotKind }
		var board struct{ Slots []entry }
		return json.Unmarshal(state, &board) != nil || slices.Contains(board.Slots, entry{gossip.SlotAnnouncement})
	case "tags":
		var tags savedTags
		return json.Unmarshal(state, &tags) != nil || !maps.Equal(tags.Configured, tags.Current)
	}
	return true
}

func (f *storeFile) write(final bool) bool {
	if f.store.AtShutdown && !final {
		return true
	}
	state := f.store.Save()
	return state == nil || f.save(f.encode(state))
}

func (f *storeFile) encode(state []byte) ([]byte, error) {
	head := f.owner
	if f.store.AtShutdown {
		head.At = time.Now()
	}
	object, err := json.Marshal(head)
	if err != nil {
		return nil, err
	}
	value, err := json.Marshal(json.RawMessage(state))
	if err != nil || value[0] != '{' || !bytes.Equal(value, state) {
		value, _ = json.Marshal(state) // bytes always encode
	}
	return wire.SealFile(f.name, storeVersion, fmt.Appendf(object[:len(object)-1], ",%q:%s}", f.name, value)), nil
}
