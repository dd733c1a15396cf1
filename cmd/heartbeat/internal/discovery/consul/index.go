package consul

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"
	"weak"

	"heartbeat/cmd/heartbeat/internal/base/wait"
	"heartbeat/gossip"
)

// Consul's index is a position in a log that all agents share. Ours is the time at which this agent saw a response
// change, in microseconds. A counter would start again after a restart, and a client that holds a higher value would
// wait through real changes. For the same reason a query blocks only while its index equals the current one.

const (
	// unknownIndexHold delays the response to an index of another agent or an earlier run. Without it, a client that
	// alternates between agents behind a load balancer would spin.
	unknownIndexHold = time.Second
	// maxIndexes bounds the remembered queries. It exceeds the number that httpapi lets block at once.
	maxIndexes = 1 << 14
)

// indexes has an entry for each distinct query. Forgetting one is safe: its next response gets a new index.
type indexes struct {
	mu      sync.Mutex
	entries map[queryKey]*entry
	active  map[*entry]*interest // those with requests in progress
}

type interest struct {
	query    *query
	requests int
}

// entry is the last response to a query. Its pointers are weak, so it keeps neither old snapshots nor bodies in memory.
type entry struct {
	mu       sync.Mutex
	snapshot weak.Pointer[gossip.Services] // that the response was last rendered from
	body     weak.Pointer[[]byte]
	sum      [sha256.Size]byte
	version
}

type version struct {
	first, index uint64        // the entry's first and current index
	changed      chan struct{} // closed when index is replaced
}

func (x *indexes) acquire(q *query) *entry {
	key := q.key()
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.entries == nil {
		x.entries, x.active = map[queryKey]*entry{}, map[*entry]*interest{}
	}
	e := x.entries[key]
	if e == nil {
		if len(x.entries) >= maxIndexes {
			maps.DeleteFunc(x.entries, func(_ queryKey, e *entry) bool { return x.active[e] == nil })
		}
		e = new(entry)
		x.entries[key] = e
	}
	if x.active[e] == nil {
		x.active[e] = &interest{query: q}
	}
	x.active[e].requests++
	return e
}

func (x *indexes) release(e *entry) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.active[e].requests--; x.active[e].requests == 0 {
		delete(x.active, e)
	}
}

// affected returns the active queries that are about one of the services, or about none in particular.
func (x *indexes) affected(services map[string]bool, all bool) map[*entry]*query {
	x.mu.Lock()
	defer x.mu.Unlock()
	found := map[*entry]*query{}
	for e, in := range x.active {
		if q := in.query; all || q.service == "" || services[q.service] {
			found[e] = q
		}
	}
	return found
}

// refresh brings an entry up to date, and wakes its queries if the response has changed. The body may be nil unless
// it is needed.
func (a *API) refresh(e *entry, q *query, needBody bool) (version, *[]byte) {
	e.mu.Lock()
	defer e.mu.Unlock()
	services := a.cfg.Node.Services() // under the lock, so that an entry never goes back to an older snapshot
	if body := e.body.Value(); e.snapshot == weak.Make(services) && (body != nil || !needBody) {
		return e.version, body
	}
	body, hash := new([]byte), sha256.New()
	if q.render != nil { // the types of this package can always be encoded
		response := q.render(snapshot{services, a.cfg.Node.View(), a.cfg.Datacenter}, q)
		if s, ok := response.(signal); ok {
			response = s.body
			_ = json.NewEncoder(hash).Encode(s.details)
		}
		*body, _ = json.Marshal(response)
	}
	hash.Write(*body)
	e.snapshot, e.body = weak.Make(services), weak.Make(body)
	if sum := [sha256.Size]byte(hash.Sum(nil)); sum != e.sum {
		e.sum, e.index = sum, max(e.index+1, uint64(time.Now().UnixMicro()))
		if e.changed == nil {
			e.first = e.index
		} else {
			close(e.changed)
		}
		e.changed = make(chan struct{})
	}
	return e.version, body
}

// follow refreshes the blocked queries that the node's events may affect. It does nothing while there are no events.
func (a *API) follow(ctx context.Context, events *gossip.Watcher) {
	expired, cancel := context.WithCancel(ctx)
	cancel()
	for {
		ev, err := events.Next(ctx)
		if err != nil || ctx.Err() != nil {
			return
		}
		began, services, all := time.Now(), map[string]bool{}, false
		for ; err == nil; ev, err = events.Next(expired) { // take all that are waiting
			if ev.Service != nil {
				services[strings.ToLower(ev.Service.Instance.Name)] = true
			}
			all = all || ev.Lost > 0 || ev.AboutMembers() // responses include the nodes' addresses and tags
		}
		if !all && len(services) == 0 {
			continue
		}
		for e, q := range a.indexes.affected(services, all) {
			a.refresh(e, q, false)
		}
		wait.For(ctx, min(4*time.Since(began), time.Second)) // so that a storm of changes does not take a whole core
	}
}

// blocking serves a route that supports blocking queries.
func (a *API) blocking(render func(snapshot, *query) any) func(http.ResponseWriter, *http.Request) error {
	return func(w http.ResponseWriter, r *http.Request) error {
		q, has, wait, err := readQuery(r)
		if err != nil {
			return err
		}
		if err := a.ready(); err != nil {
			return err
		}
		q.render = render
		e := a.indexes.acquire(q)
		defer a.indexes.release(e)
		if has != 0 {
			// A client with an earlier index of this entry has missed a change, and gets it at once.
			if v, _ := a.refresh(e, q, false); has < v.first || has >= v.index {
				if has != v.index {
					wait = min(wait, unknownIndexHold)
				}
				if err := a.cfg.Server.Block(w, r, v.changed, wait); err != nil {
					return err
				}
			}
		}
		v, body := a.refresh(e, q, true)
		h := w.Header()
		h.Set("X-Consul-Index", strconv.FormatUint(v.index, 10))
		h.Set("X-Consul-KnownLeader", "true")
		h.Set("X-Consul-LastContact", "0") // the Go client fails without it
		if render == nil {
			w.WriteHeader(http.StatusNotFound)
			return nil
		}
		h.Set("Content-Type", "application/json")
		h.Set("Content-Length", strconv.Itoa(len(*body)))
		h.Set("X-Content-Type-Options", "nosniff")
		_, _ = w.Write(*body) // fails only if the client is gone
		return nil
	}
}
