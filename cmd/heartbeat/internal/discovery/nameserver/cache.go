package nameserver

import (
	"net/netip"
	"sync"

	"github.com/miekg/dns"
)

// maxCacheBytes bounds the cache, because clients can invent any number of names. A full cache starts over.
const maxCacheBytes = 4 << 20

// cache holds the responses for one snapshot of the cluster.
type cache struct {
	mu        sync.Mutex
	zone      *zone
	responses map[string]*response // by question in lower case, followed by the client's locality
	size      int
	key       []byte
}

// lookUp returns the response to a well-formed question.
func (s *Server) lookUp(question []byte, client netip.Addr) *response {
	c := &s.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	if services := s.cfg.Services(); c.zone == nil || c.zone.services != services || c.size > maxCacheBytes {
		c.zone, c.responses, c.size = newZone(&s.cfg, services), map[string]*response{}, 0
	}
	locality := c.zone.locality(client)
	c.key = append(appendFolded(c.key[:0], question), locality...)
	if r := c.responses[string(c.key)]; r != nil {
		s.metrics.hits.Inc()
		return r
	}
	s.metrics.misses.Inc()
	name, end, err := dns.UnpackDomainName(c.key, 0)
	if err != nil {
		return &response{rcode: dns.RcodeFormatError}
	}
	q := dns.Question{Name: name, Qtype: wire.Uint16(c.key[end:]), Qclass: wire.Uint16(c.key[end+2:])}
	a := c.zone.answer(q, locality)
	r, err := encode(&a.Msg, len(question))
	if err != nil {
		s.cfg.Logger.Debug().Str("part", "dns").Str("name", name).Err(err).Msg("cannot encode a DNS response")
		return &response{rcode: dns.RcodeServerFailure}
	}
	if !a.volatile {
		c.responses[string(c.key)] = r
		c.size += len(c.key) + r.size
	}
	s.metrics.cacheBytes.Set(float64(c.size))
	return r
}
