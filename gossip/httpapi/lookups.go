package httpapi

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"heartbeat/gossip"
)

const (
	maxLookupBytes = 4 << 20 // a full cache starts over
	lookupOverhead = 128     // approximate bytes of bookkeeping per entry

	// readinessLasts spares most hits the test of readiness, which can cost more than the response.
	readinessLasts = 100 * time.Millisecond
)

// lookupCache holds the encoded responses to service lookups for one snapshot of the services.
type lookupCache struct {
	hits, misses prometheus.Counter

	mu        sync.Mutex
	snapshot  *gossip.Services
	responses map[lookupKey]encodedLookup
	size      int
	checked   time.Time // when readiness was last tested
}

type lookupKey struct{ path, query string }

// encodedLookup is a JSON response, split around the value of "at". Nothing else differs between two requests.
type encodedLookup struct{ head, tail []byte }

func (c *lookupCache) register(registry *prometheus.Registry) error {
	lookups := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "heartbeat_api_cache_lookups_total", Help: "Service lookups over HTTP, by cache result.",
	}, []string{"result"})
	c.hits, c.misses = lookups.WithLabelValues("hit"), lookups.WithLabelValues("miss")
	return registry.Register(lookups)
}

// dropUnless empties the cache if the node is no longer ready, because its responses must then be marked incomplete.
func (c *lookupCache) dropUnless(ready func() (bool, string), now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now.Sub(c.checked) < readinessLasts {
		return
	}
	c.checked = now
	if ok, _ := ready(); !ok {
		c.snapshot, c.responses = nil, nil
	}
}

func (c *lookupCache) get(snapshot *gossip.Services, key lookupKey) (encodedLookup, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e, ok := c.responses[key]; ok && c.snapshot == snapshot {
		c.hits.Inc()
		return e, true
	}
	c.misses.Inc()
	return encodedLookup{}, false
}

func (c *lookupCache) put(snapshot *gossip.Services, key lookupKey, e encodedLookup) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.snapshot != snapshot || c.size > maxLookupBytes {
		c.snapshot, c.responses, c.size = snapshot, map[lookupKey]encodedLookup{}, 0
	}
	c.responses[key] = e
	c.size += len(key.path) + len(key.query) + len(e.head) + len(e.tail) + lookupOverhead
}

// cached serves a lookup whose response begins with a ServicesView and depends only on the URL and the snapshot.
func (s *Server) cached(lookUp func(*http.Request, *gossip.Services) (any, error)) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		snapshot := s.cfg.Node.Services()
		now := s.now()
		s.lookups.dropUnless(s.cfg.Ready, now)
		key := lookupKey{r.URL.Path, r.URL.RawQuery}
		e, ok := s.lookups.get(snapshot, key)
		if !ok {
			ready, _ := s.cfg.Ready()
			response, err := lookUp(r, snapshot)
			if err != nil {
				return err
			}
			if e, err = encodeLookup(response); err != nil {
				return err
			}
			if stillReady, _ := s.cfg.Ready(); ready && stillReady { // or "incomplete" would outlast the join
				s.lookups.put(snapshot, key, e)
			}
		}
		e.write(w, now)
		return nil
	}
}

func encodeLookup(response any) (encodedLookup, error) {
	data, err := json.Marshal(response)
	if err != nil {
		return encodedLookup{}, err
	}
	data = append(data, '\n')
	const field = `,"at":"` // cannot occur inside a string, where quotes are escaped
	start := bytes.Index(data, []byte(field)) + len(field)
	end := start + bytes.IndexByte(data[start:], '"')
	return encodedLookup{data[:start], data[end:]}, nil
}

func (e encodedLookup) write(w http.ResponseWriter, now time.Time) {
	at := now.UTC().AppendFormat(make([]byte, 0, len(time.RFC3339Nano)), time.RFC3339Nano)
	setContentHeaders(w.Header(), typeJSON)
	w.Header()["Content-Length"] = []string{strconv.Itoa(len(e.head) + len(at) + len(e.tail))} // avoids chunking
	_, _ = w.Write(e.head)
	_, _ = w.Write(at)
	_, _ = w.Write(e.tail) // fails only if the client is gone
}
