package gossiptest

import (
	"net/netip"

	"heartbeat/gossip/memberlist"
	"heartbeat/simulator/fabric"
)

// Host is a machine that runs one process at a time. Faults act on the process's transport: its goroutines and timers
// keep running, so call Shutdown on a member after Kill or PowerOff.
type Host struct {
	net   *Network
	index int
	addr  netip.AddrPort

	// Guarded by net.mu.
	process       *fabric.Endpoint // the latest, or nil
	apart, frozen bool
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
	h.net.change(func() { h.process, h.frozen = e, false })
	return e
}

// Kill ends the process as SIGKILL does. The host resets its connections and refuses packets.
func (h *Host) Kill() { h.running().Kill() }

// PowerOff ends the process and silences the host until the next call of Transport.
func (h *Host) PowerOff() { h.running().Crash() }

// Pause holds the process's traffic until Resume, as SIGSTOP does. The host still accepts connections.
func (h *Host) Pause() { h.running().Freeze() }

// Freeze is Pause for the whole host, which answers nothing and loses what is sent to it.
func (h *Host) Freeze() {
	h.Pause()
	h.net.change(func() { h.frozen = true })
}

// Resume ends a Pause or a Freeze.
func (h *Host) Resume() {
	h.net.change(func() { h.frozen = false })
	h.running().Thaw()
}

func (h *Host) running() *fabric.Endpoint {
	h.net.t.Helper()
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	if h.process == nil {
		h.net.t.Fatalf("gossiptest: no process was started at %v; call Transport first", h.addr)
	}
	return h.process
}
