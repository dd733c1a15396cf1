package heal

import (
	"net/netip"
	"sync"
	"time"
)

// maxStrangers bounds the record of strangers. It starts again when it is full, and healing finds them again.
const maxStrangers = 4096

// strangerRecord has when a stranger was last found at each address. Unlike the plan, other goroutines read it.
type strangerRecord struct {
	mu sync.Mutex
	at map[netip.AddrPort]time.Time
}

func (r *strangerRecord) note(addr netip.AddrPort) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.at == nil || len(r.at) >= maxStrangers {
		r.at = make(map[netip.AddrPort]time.Time)
	}
	r.at[addr] = time.Now()
}

// StrangerAt returns when a stranger was last found at the address, or zero.
func (h *Healer) StrangerAt(addr netip.AddrPort) time.Time {
	h.strangers.mu.Lock()
	defer h.strangers.mu.Unlock()
	return h.strangers.at[addr]
}
