package gossiptest

import (
	"net/netip"
	"slices"

	"heartbeat/gossip/memberlist"
	"heartbeat/simulator/engine/virtual/fabric"
)

// Host is a machine that runs one process at a time. Faults act on the process's sockets: its goroutines and timers
// keep running, so call Shutdown on a member after Kill or PowerOff.
type Host struct {
	net   *Network
	index int
	addr  netip.AddrPort

	// Guarded by net.mu.
	client        *fabric.Endpoint // for Dial, or nil
	ended, paused bool             // the process
	apart, frozen bool             // the host
}

// Addr returns the host's address, for Join.
func (h *Host) Addr() string { return h.addr.String() }

// Transport starts a process on the host and returns its Config.Transport. The previous process must have been shut
// down, killed or powered off.
func (h *Host) Transport() memberlist.NodeAwareTransport {
	h.net.t.Helper()
	e, err := h.net.fabric.Listen(h.index, h.addr)
	if err != nil {
		h.net.t.Fatalf("gossiptest: cannot start a process at %v; stop the previous one first: %v", h.addr, err)
	}
	h.net.change(func() {
		h.restartLocked()
		h.addLocked(e)
	})
	h.Resume() // the previous process may have been shut down during a pause
	return e
}

// restartLocked starts a new process if the latest one has ended.
func (h *Host) restartLocked() {
	if !h.ended {
		return
	}
	hadClient := h.client != nil
	h.client = nil
	h.ended, h.paused, h.frozen = false, false, false
	if hadClient {
		h.clientLocked() // powers on the other ports
	}
}

func (h *Host) addLocked(e *fabric.Endpoint) {
	h.net.endpoints[h] = append(h.net.endpoints[h], e)
	if h.paused {
		e.Freeze()
	}
}

// Kill ends the process as SIGKILL does. The host resets its connections and refuses packets.
func (h *Host) Kill() { h.apply((*fabric.Endpoint).Kill, func() { h.ended = true }) }

// PowerOff ends the process and silences the host until the next call of Transport or Listen.
func (h *Host) PowerOff() { h.apply((*fabric.Endpoint).Crash, func() { h.ended = true }) }

// Pause holds the process's traffic until Resume, as SIGSTOP does. The host still accepts connections.
func (h *Host) Pause() { h.apply((*fabric.Endpoint).Freeze, func() { h.paused = true }) }

// Freeze is Pause for the whole host, which answers nothing and loses what is sent to it.
func (h *Host) Freeze() {
	h.Pause()
	h.net.change(func() { h.frozen = true })
}

// Resume ends a Pause or a Freeze.
func (h *Host) Resume() {
	h.apply((*fabric.Endpoint).Thaw, func() { h.paused, h.frozen = false, false })
}

// apply records a change of the host's state, and then applies the fault to all its endpoints.
func (h *Host) apply(fault func(*fabric.Endpoint), record func()) {
	h.net.t.Helper()
	var endpoints []*fabric.Endpoint
	h.net.change(func() {
		record()
		endpoints = slices.Clone(h.net.endpoints[h])
	})
	if len(endpoints) == 0 {
		h.net.t.Fatalf("gossiptest: no process was started at %v; call Transport or Listen first", h.addr)
	}
	for _, e := range endpoints {
		fault(e)
	}
}
