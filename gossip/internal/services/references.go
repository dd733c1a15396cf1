package services

import (
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"heartbeat/gossip/internal/base/random"
	"heartbeat/gossip/internal/boards/board"
	"heartbeat/gossip/internal/services/service"
	"heartbeat/gossip/wire"
	"heartbeat/membership"
)

// A node that starts long after a member's agent stopped cannot tell that member's instance from a stranger at its
// address. The members that have probed it all along can. A reference is such a member's word that it still serves.
// After a quick restart, the node's own last run is such a member.
const (
	// referenceMark alone is a request. After a list of hashes it is a response, whose length no hints have.
	referenceMark = 'r'
	maxReferences = 4096
	maxRequesters = 8 // that get a response in one step

	referees       = 2 // asked in each round
	referenceRetry = 200 * time.Millisecond
)

type references struct {
	asked time.Time // used only by the worker

	mu         sync.Mutex
	requesters []string
	received   map[uint64]bool // nil unless this node is asking
	own        map[uint64]bool // of the last run
	version    int             // counts the changes of received
}

func isReference(message []byte) bool {
	return len(message)%8 == 1 && message[len(message)-1] == referenceMark
}

func referenceTo(i *service.Instance) uint64 { return board.HashName(i.Member.Name + "\x00" + i.Key()) }

// References returns this node's references, by member. An absent member that has withdrawn an instance, as by a drain,
// has an entry even without any. Its state is then saved before that of members without instances.
func (k *Catalog) References() map[string][]uint64 {
	list := k.Now().List
	all := referencesIn(list)
	for _, name := range list.Names {
		for _, i := range list.Of(name) {
			withdrawn := i.Member.State != membership.Alive && !i.Wanted()
			if withdrawn && all[i.Member.Name] == nil {
				all[i.Member.Name] = []uint64{}
			}
		}
	}
	return all
}

func referencesIn(list *service.List) map[string][]uint64 {
	all := map[string][]uint64{}
	for _, name := range list.Names {
		for _, i := range list.Of(name) {
			if i.State == service.Unwatched && i.Member.State != membership.Alive {
				all[i.Member.Name] = append(all[i.Member.Name], referenceTo(&i))
			}
		}
	}
	return all
}

// RecallReferences takes those of a run that has just ended.
func (k *Catalog) RecallReferences(references []uint64) {
	r := &k.references
	r.mu.Lock()
	defer r.mu.Unlock()
	r.own = map[uint64]bool{}
	for _, reference := range references {
		r.own[reference] = true
	}
}

// receive takes a request or a response.
func (r *references) receive(from string, message []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(message) == 1 && len(r.requesters) < maxRequesters && !slices.Contains(r.requesters, from) {
		r.requesters = append(r.requesters, from)
	}
	if r.received == nil {
		return
	}
	before := len(r.received)
	for ; len(message) > 8 && len(r.received) < maxReferences; message = message[8:] {
		r.received[binary.BigEndian.Uint64(message)] = true
	}
	r.version += len(r.received) - before
}

func (r *references) has(i *service.Instance) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.received[referenceTo(i)] || r.own[referenceTo(i)]
}

func (r *references) changes() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.version
}

// turn starts or stops accepting responses, and returns the members that wait for one.
func (r *references) turn(asking bool) (requesters []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !asking {
		r.received = nil
	} else if r.received == nil {
		r.received = map[uint64]bool{}
	}
	requesters, r.requesters = r.requesters, nil
	return requesters
}

// exchangeReferences responds to requests, and sends its own if the list needs references.
func (k *Catalog) exchangeReferences(list *service.List, now time.Time) {
	if requesters := k.references.turn(list.Unreferenced); len(requesters) > 0 {
		k.giveReferences(list, requesters)
	}
	if list.Unreferenced && now.Sub(k.references.asked) >= referenceRetry {
		k.references.asked = now
		for _, name := range random.Some(k.peers(), referees) {
			k.node.Send(name, wire.AboutServices, []byte{referenceMark})
		}
	}
}

func (k *Catalog) giveReferences(list *service.List, requesters []string) {
	var response []byte
	for _, references := range referencesIn(list) {
		for _, reference := range references[:min(len(references), maxReferences-len(response)/8)] {
			response = binary.BigEndian.AppendUint64(response, reference)
		}
	}
	if response == nil {
		return
	}
	response = append(response, referenceMark)
	needsStream := len(response)/8 > maxHints
	for _, name := range requesters {
		if needsStream && !k.node.MayConnect() {
			return // they ask other members too
		}
		k.node.Send(name, wire.AboutServices, response)
	}
}
